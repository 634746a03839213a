/* SPDX-License-Identifier: Apache-2.0
 *
 * Exact numbers. SQLite holds a DECIMAL as a *key*: a BLOB whose bytes sort as the numbers do, and
 * are equal if the numbers are. An integer is an INTEGER, or from 2^63 on a key, which SQLite sorts
 * after every INTEGER. Keys are part of the storage format (docs/internals/sql.md).
 */
#ifndef SQL_DECIMAL_H
#define SQL_DECIMAL_H

#include "common/buffer.h"

#define SCALAR_TEXT_BYTES  400u /* any number, date or time as text, or a key */
#define DIGITS_MAX         180  /* holds a product before it is cut */
#define DECIMAL_DIGITS_MAX 65u
#define DECIMAL_SCALE_MAX  30u
/* MySQL calculates with nine groups of nine digits, and the point lies between two groups. */
#define GROUP_DIGITS   9
#define WORKING_DIGITS 81

__extension__ typedef __int128 wide_int; /* holds every signed and unsigned BIGINT */

/* 0.DIGITS times ten to the power of `point`, without leading or trailing zeros. */
struct digits {
    bool is_negative;
    int count, point;
    char digit[DIGITS_MAX];
};

enum rounding { ROUND_NEAREST, ROUND_TO_ZERO, ROUND_DOWN, ROUND_UP };

/* Takes the number at the start of the text, or 0. Returns whether only spaces follow it. */
bool digits_parse(const char *text, size_t length, struct digits *digits);
/* A BLOB is a key. A double gives as few digits as identify it. Returns as digits_parse. */
bool digits_of(const struct value *value, struct digits *digits);
void digits_of_wide(wide_int number, struct digits *digits);
/* ROUND_NEAREST rounds halves away from zero. */
void digits_round(struct digits *digits, int scale, enum rounding rounding);
/* `symbol` is one of + - * / %. A quotient is cut after `scale` digits, and its divisor is not 0.
 * Returns false if the result is too large. */
bool digits_calculate(struct digits *left, char symbol, const struct digits *right, int scale);
/* The digits after the point that MySQL has room for in this number. */
int digits_room(const struct digits *digits);
/* MySQL cuts the factors of a product that needs more than WORKING_DIGITS. Where it cuts depends on
 * how it came by them. Returns whether that can change a digit that a result shows. */
bool product_is_inexact(const struct digits *left, int left_scale, const struct digits *right,
                        int right_scale);
/* The digits after the point that MySQL keeps of a quotient, given those of its operands. */
unsigned quotient_scale(unsigned left, unsigned right);

/* Each `room` and `text` has SCALAR_TEXT_BYTES. */
size_t digits_format(const struct digits *digits, int scale, char *text);
struct value digits_key(const struct digits *digits, char *room);
double digits_real(const struct digits *digits);
/* Drops the fraction. A number of more than 30 digits gives one that is as far out of range. */
wide_int digits_wide(const struct digits *digits);

/* Of an INTEGER or a key. */
wide_int wide_of(const struct value *value);
struct value wide_value(wide_int number, char *room);
bool wide_fits(wide_int number, bool is_unsigned);
/* Of a number, or of the number at the start of a text. */
double real_of(const struct value *value);
/* With `precision` 0, as few digits as identify the double. */
size_t real_format(double real, int precision, char *text);

#endif
