/* SPDX-License-Identifier: Apache-2.0
 *
 * A service for the tests of the tools: service_adder NAME [FLAW [VERSION]]. It adds up the numbers
 * with which its commands begin. A flaw shows at the command 13, or in a snapshot.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "leat/server.h"

#define SNAPSHOT_BYTES (1 << 20)

static struct leat_server *server;
static const char *flaw = "";
static uint64_t total;

static void on_signal(int number)
{
    (void)number;
    /* NOLINTNEXTLINE(bugprone-signal-handler,cert-sig30-c): leat/server.h allows it */
    (void)leat_server_ask(server, LEAT_ASK_STOP, 0, 0);
}

static void act(enum leat_action_kind kind, const char *text)
{
    (void)leat_server_act(
        server, &(struct leat_action){.kind = kind, .data = text, .length = strlen(text)});
}

static void apply(const struct leat_input *input)
{
    char text[24] = "";
    memcpy(text, input->data, input->length < sizeof(text) ? input->length : sizeof(text) - 1);
    uint64_t number = strtoull(text, NULL, 10);
    const char *shown = number == 13 ? flaw : "";
    if (strcmp(shown, "crashes") == 0)
        (void)raise(SIGKILL);
    if (strcmp(shown, "hangs") == 0)
        pause();
    total += number + (strcmp(shown, "differs") == 0);
    (void)snprintf(text, sizeof(text), "%" PRIu64, total);
    if (strcmp(shown, "fails") == 0)
        act(LEAT_ACT_FAIL, "unlucky");
    else if (number == 0)
        act(LEAT_ACT_REJECT, "not a number");
    else
        act(input->session != 0 ? LEAT_ACT_REPLY : LEAT_ACT_EMIT, text);
}

static bool state_move(const struct leat_input *input)
{
    if (input->kind == LEAT_INPUT_SNAPSHOT)
        return strcmp(flaw, "unsaved") != 0 && write(input->code, &total, sizeof(total)) > 0 &&
               ftruncate(input->code, SNAPSHOT_BYTES) == 0;
    total = 0;
    return input->code < 0 || read(input->code, &total, sizeof(total)) > 0;
}

int main(int count, char **arguments)
{
    const struct leat_server_options options = {
        .size = sizeof(options),
        .name = arguments[1],
        .version = count > 3 ? strtoull(arguments[3], NULL, 10) : 1};
    struct leat_input input;
    int rc = leat_server_open(&options, &server);
    flaw = count > 2 ? arguments[2] : "";
    (void)signal(SIGTERM, on_signal);
    while (rc >= 0 && (rc = leat_server_next(server, UINT64_MAX, &input)) >= 0) {
        if (input.kind == LEAT_INPUT_COMMAND)
            apply(&input);
        if ((input.kind == LEAT_INPUT_SNAPSHOT || input.kind == LEAT_INPUT_RESTORE) &&
            !state_move(&input))
            act(LEAT_ACT_FAIL, "cannot use the file");
    }
    (void)signal(SIGTERM, SIG_IGN);
    leat_server_close(server);
    return rc != LEAT_EEND;
}
