/* SPDX-License-Identifier: Apache-2.0
 *
 * The test's remote callers speak to a proxy directly, so nothing reaches caller/remote.c.
 */
#include "caller/remote.h"

int remote_open(struct leat_caller *caller, const struct leat_caller_remote_options *options)
{
    (void)caller, (void)options;
    abort();
}

int remote_call(struct leat_caller *caller, struct span value, uint64_t deadline_ns)
{
    (void)caller, (void)value, (void)deadline_ns;
    abort();
}

int remote_query(struct leat_caller *caller, struct span value, uint64_t until_ns)
{
    return remote_call(caller, value, until_ns);
}

void remote_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns)
{
    (void)caller, (void)is_done, (void)timeout_ns;
    abort();
}

bool remote_keep(struct leat_caller *caller)
{
    (void)caller;
    abort();
}

void remote_close(struct leat_caller *caller, uint64_t deadline_ns)
{
    (void)caller, (void)deadline_ns;
    abort();
}

void remote_free(struct caller_remote *remote)
{
    assert(!remote);
}
