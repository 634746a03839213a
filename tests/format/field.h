/* SPDX-License-Identifier: Apache-2.0
 *
 * One row of a table in docs/internals/format.md.
 */
#ifndef LEAT_TESTS_FORMAT_FIELD_H
#define LEAT_TESTS_FORMAT_FIELD_H

#include <stddef.h>

struct field {
    const char *name;
    size_t offset;
    size_t bytes;
    const char *meaning;
};

#define F(type, field, meaning)                                                                    \
    {#field, offsetof(struct type, field), sizeof(((struct type *)0)->field), meaning}

#endif
