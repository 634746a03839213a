/* SPDX-License-Identifier: Apache-2.0
 *
 * Regular expressions, which PCRE2 matches. The last compiled pattern is kept.
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <string.h>

#include "functions/function.h"

#define MATCH_STEPS_MAX 2000000u /* the match cannot yield */
#define MATCH_KIB_MAX   65536u

static struct {
    struct gateway_buffer pattern;
    uint32_t options;
    pcre2_code *code;
    pcre2_match_data *match;
    pcre2_match_context *limits;
} last;

static bool parse_options(const struct call *call, uint32_t *ret_options)
{
    const struct value *letters = &call->arguments[2];
    bool is_text = call->arguments->type == VALUE_TEXT;
    uint32_t options = is_text ? PCRE2_UTF | PCRE2_UCP : 0;
    if (is_text && !collation_is_binary((enum collation)call->arguments[3].integer))
        options |= PCRE2_CASELESS;
    for (size_t i = 0; i < letters->length; i++) {
        char letter = letters->bytes[i];
        if (!letter || !strchr("cimnu", letter))
            return false;
        options &= letter == 'c' ? ~PCRE2_CASELESS : ~0u;
        options |= letter == 'i'   ? PCRE2_CASELESS
                   : letter == 'm' ? PCRE2_MULTILINE
                   : letter == 'n' ? PCRE2_DOTALL
                                   : 0;
    }
    *ret_options = options;
    return true;
}

static bool compile(const struct value *pattern, uint32_t options, int *ret_error)
{
    struct value kept = value_bytes(pattern->type, last.pattern.bytes, last.pattern.length);
    PCRE2_SIZE offset;
    if (last.code && last.options == options && value_is_same(&kept, pattern))
        return true;
    pcre2_code_free(last.code);
    buffer_clear(&last.pattern);
    buffer_add(&last.pattern, pattern->bytes, pattern->length);
    last.options = options;
    last.code = pcre2_compile((PCRE2_SPTR)pattern->bytes, pattern->length, options, ret_error,
                              &offset, NULL);
    return last.code != NULL;
}

static struct value run_regexp(const struct call *call)
{
    const struct value *text = call->arguments;
    uint32_t options;
    int result = PCRE2_ERROR_NOMEMORY;
    PCRE2_UCHAR reason[120];
    if (!parse_options(call, &options))
        return call_fail(call, ER_ARGUMENTS,
                         "A match type consists of the letters c, i, m, n and u");
    if (!last.match)
        last.match = pcre2_match_data_create(1, NULL);
    if (!last.limits && (last.limits = pcre2_match_context_create(NULL))) {
        pcre2_set_match_limit(last.limits, MATCH_STEPS_MAX);
        pcre2_set_heap_limit(last.limits, MATCH_KIB_MAX);
    }
    if (last.match && last.limits && compile(text + 1, options, &result)) {
        result = pcre2_match(last.code, (PCRE2_SPTR)text->bytes, text->length, 0, 0, last.match,
                             last.limits);
        if (result >= 0 || result == PCRE2_ERROR_NOMATCH)
            return value_integer(result >= 0);
    }
    pcre2_get_error_message(result, reason, sizeof(reason));
    fault_set(&call->engine->fault, ER_REGEXP, "The regular expression failed: %s", reason);
    return NULL_VALUE;
}

const struct function regexp_functions[] = {
    {"leat_regexp", 4, PURE, run_regexp},
    {0},
};
