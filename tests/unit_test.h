/* SPDX-License-Identifier: Apache-2.0
 *
 * What every unit test includes: cmocka, the headers that must precede it, and the basics of libc.
 */
#ifndef LEAT_TESTS_UNIT_TEST_H
#define LEAT_TESTS_UNIT_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#endif
