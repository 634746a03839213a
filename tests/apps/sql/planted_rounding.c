/* SPDX-License-Identifier: Apache-2.0
 *
 * A planted fault for test_sql_mariadb.py: an exact half is rounded to the even digit, where MySQL
 * rounds it away from zero. The linker puts this function in front of the real one.
 */
#include "dialect/decimal.h"

void __real_digits_round(struct digits *digits, int scale, enum rounding rounding);
void __wrap_digits_round(struct digits *digits, int scale, enum rounding rounding);

void __wrap_digits_round(struct digits *digits, int scale, enum rounding rounding)
{
    int kept = digits->point + scale;
    bool is_half = kept > 0 && kept == digits->count - 1 && digits->digit[kept] == '5';
    if (rounding == ROUND_NEAREST && is_half && digits->digit[kept - 1] % 2 == 0)
        rounding = ROUND_TO_ZERO;
    __real_digits_round(digits, scale, rounding);
}
