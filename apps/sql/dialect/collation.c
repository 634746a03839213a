/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares text, and matches LIKE patterns. A collation turns each character into weights.
 * The weights come from a table that never changes, not from a library of the host.
 */
#include <stdlib.h>
#include <string.h>

#include "dialect/text.h"

#define LIKE_STEPS_MAX  10000000u
#define EXPANSION_MAX   4u
#define UNLISTED_WEIGHT 0x10000u /* plus the code point */
#define NO_WEIGHT       UINT32_MAX

struct weight_run {
    uint32_t first, count, weight, step;
};

struct expansion {
    uint32_t character;
    uint16_t first, second, third, fourth; /* 0: none */
};

#include "dialect/weights.inc"

const struct charset_rule charsets[CHARSET_COUNT] = {
    {"utf8mb4", "UTF-8 Unicode", 4, COLLATION_GENERAL, COLLATION_BIN},
    {"utf8mb3", "UTF-8 Unicode", 3, COLLATION_MB3_GENERAL, COLLATION_MB3_BIN},
    {"latin1", "cp1252 West European", 1, COLLATION_LATIN1_SWEDISH, COLLATION_LATIN1_BIN},
    {"ascii", "US ASCII", 1, COLLATION_ASCII_GENERAL, COLLATION_ASCII_BIN},
    {"binary", "Binary pseudo charset", 1, COLLATION_BYTES, COLLATION_BYTES},
};

const struct collation_rule collations[COLLATION_COUNT] = {
    {"utf8mb4_general_ci", "leat_general", 45, FOLD_GENERAL, true, CHARSET_UTF8MB4},
    {"utf8mb4_unicode_ci", "leat_unicode", 224, FOLD_UNICODE, true, CHARSET_UTF8MB4},
    {"utf8mb4_unicode_520_ci", "leat_unicode", 246, FOLD_UNICODE, true, CHARSET_UTF8MB4},
    {"utf8mb4_0900_ai_ci", "leat_unicode_nopad", 255, FOLD_UNICODE, false, CHARSET_UTF8MB4},
    {"utf8mb4_bin", "leat_bin", 46, FOLD_NONE, true, CHARSET_UTF8MB4},
    {"utf8mb4_0900_bin", "BINARY", 309, FOLD_NONE, false, CHARSET_UTF8MB4},
    {"utf8mb3_general_ci", "leat_general", 33, FOLD_GENERAL, true, CHARSET_UTF8MB3},
    {"utf8mb3_unicode_ci", "leat_unicode", 192, FOLD_UNICODE, true, CHARSET_UTF8MB3},
    {"utf8mb3_unicode_520_ci", "leat_unicode", 214, FOLD_UNICODE, true, CHARSET_UTF8MB3},
    {"utf8mb3_bin", "leat_bin", 83, FOLD_NONE, true, CHARSET_UTF8MB3},
    {"utf8mb3_nopad_bin", "BINARY", 1107, FOLD_NONE, false, CHARSET_UTF8MB3},
    {"latin1_swedish_ci", "leat_swedish", 8, FOLD_LATIN1_SWEDISH, true, CHARSET_LATIN1},
    {"latin1_general_ci", "leat_latin1_general", 48, FOLD_LATIN1_GENERAL, true, CHARSET_LATIN1},
    {"latin1_bin", "leat_latin1_bin", 47, FOLD_LATIN1_NONE, true, CHARSET_LATIN1},
    {"latin1_nopad_bin", "leat_latin1_nopad", 1071, FOLD_LATIN1_NONE, false, CHARSET_LATIN1},
    {"ascii_general_ci", "leat_general", 11, FOLD_GENERAL, true, CHARSET_ASCII},
    {"ascii_bin", "leat_bin", 65, FOLD_NONE, true, CHARSET_ASCII},
    {"ascii_nopad_bin", "BINARY", 1089, FOLD_NONE, false, CHARSET_ASCII},
    {"binary", "BINARY", 63, FOLD_NONE, false, CHARSET_BINARY},
    {"", "leat_ci", 0, FOLD_OLD, false, CHARSET_UTF8MB4},
};

bool collation_is_binary(enum collation collation)
{
    return collations[collation].folding == FOLD_NONE ||
           collations[collation].folding == FOLD_LATIN1_NONE;
}

bool collation_is_latin1(enum collation collation)
{
    return collations[collation].charset == CHARSET_LATIN1;
}

const struct charset_rule *collation_charset(enum collation collation)
{
    return &charsets[collations[collation].charset];
}

/* ---- weights ---- */

/* The base letters of U+00C0 to U+017F. A dot: the character has none. */
static const char base_letters[] =
    "AAAAAA.CEEEEIIII.NOOOOO..UUUUY..AAAAAA.CEEEEIIII.NOOOOO..UUUUY.Y"
    "AAAAAACCCCCCCCDD..EEEEEEEEEEGGGGGGGGHH..IIIIIIIII...JJKK.LLLLLL."
    "...NNNNNN...OOOOOO..RRRRRRSSSSSSSSTTTT..UUUUUUUUUUUUWWYYYZZZZZZ.";

static bool is_within(uint32_t character, uint32_t first, uint32_t last)
{
    return character >= first && character <= last;
}

static uint32_t old_weight(uint32_t c)
{
    if (c < 0xc0)
        return is_within(c, 'a', 'z') ? c - 32 : c;
    if (c < 0x180 && base_letters[c - 0xc0] != '.')
        return (uint32_t)base_letters[c - 0xc0];
    if (c == 0x3c2) /* final sigma */
        return 0x3a3;
    if ((is_within(c, 0xe0, 0xfe) && c != 0xf7) || is_within(c, 0x3b1, 0x3cb) ||
        is_within(c, 0x430, 0x44f))
        return c - 32;
    if (is_within(c, 0x450, 0x45f))
        return c - 80;
    if (is_within(c, 0x100, 0x12f) || is_within(c, 0x132, 0x137) || is_within(c, 0x14a, 0x177))
        return c & ~1u;
    return is_within(c, 0x139, 0x148) ? (c - 1) | 1 : c;
}

static int compare_run(const void *key, const void *element)
{
    const struct weight_run *run = element;
    uint32_t character = *(const uint32_t *)key;
    return character < run->first ? -1 : character >= run->first + run->count;
}

static int compare_expansion(const void *key, const void *element)
{
    return (int)*(const uint32_t *)key - (int)((const struct expansion *)element)->character;
}

static uint32_t listed_weight(const struct weight_run *runs, size_t count, uint32_t character)
{
    const struct weight_run *run = bsearch(&character, runs, count, sizeof(*runs), compare_run);
    return run ? run->weight + (character - run->first) * run->step : NO_WEIGHT;
}

/* Returns the number of weights. An accent or a control character has none. */
static unsigned unicode_weights(uint32_t character, uint32_t *weights)
{
    static uint32_t ascii[0x80];
    if (character < COUNT_OF(ascii) && ascii[character]) {
        weights[0] = ascii[character];
        return 1;
    }
    weights[0] = listed_weight(unicode_runs, COUNT_OF(unicode_runs), character);
    if (weights[0] != NO_WEIGHT) {
        if (character < COUNT_OF(ascii))
            ascii[character] = weights[0];
        return weights[0] != 0;
    }
    const struct expansion *found =
        bsearch(&character, expansions, COUNT_OF(expansions), sizeof(*found), compare_expansion);
    if (!found) {
        weights[0] = UNLISTED_WEIGHT + character;
        return 1;
    }
    memcpy(weights, (uint32_t[]){found->first, found->second, found->third, found->fourth},
           EXPANSION_MAX * sizeof(*weights));
    return 2 + (found->third != 0) + (found->fourth != 0);
}

static uint32_t latin1_capital(uint32_t byte)
{
    return is_within(byte, 'a', 'z') || (is_within(byte, 0xe0, 0xfe) && byte != 0xf7) ? byte - 32
                                                                                      : byte;
}

/* Å, Ä and Ö follow Z. A dot: the letter is its own weight. */
static uint32_t swedish_weight(uint32_t capital)
{
    static const char from_0xc0[] = "AAAA\\[\\CEEEEIIIIDNOOOO]..UUUYY..";
    uint32_t index = capital - 0xc0;
    if (index >= sizeof(from_0xc0) - 1)
        return capital;
    return from_0xc0[index] == '.' ? capital : (uint32_t)from_0xc0[index];
}

/* A letter from 0xc0 on follows the one that it is based on. A dot: it follows `~`. */
static uint32_t western_weight(uint32_t capital)
{
    static const char from_0xc0[] = "AAAAAAACEEEEIIIIDNOOOOO.OUUUUYZS";
    if (capital < 0xc0)
        return capital << 8;
    int base = capital == 0xff ? 'Y' : capital == 0xf7 ? '.' : from_0xc0[capital - 0xc0];
    return (uint32_t)(base == '.' ? '~' : base) << 8 | capital;
}

static uint32_t latin1_weight(enum folding folding, uint32_t character)
{
    uint32_t byte = text_latin1_byte(character);
    if (byte == NO_LATIN1)
        return UNLISTED_WEIGHT + character;
    if (folding == FOLD_LATIN1_NONE)
        return byte;
    return (folding == FOLD_LATIN1_SWEDISH ? swedish_weight : western_weight)(latin1_capital(byte));
}

static unsigned weights_of(enum folding folding, uint32_t character, uint32_t *weights)
{
    if (folding == FOLD_UNICODE)
        return unicode_weights(character, weights);
    if (folding == FOLD_NONE)
        weights[0] = character;
    else if (folding >= FOLD_LATIN1_SWEDISH)
        weights[0] = latin1_weight(folding, character);
    else if (folding == FOLD_OLD || character < 0x80)
        weights[0] = old_weight(character);
    else if ((weights[0] = listed_weight(general_runs, COUNT_OF(general_runs), character)) ==
             NO_WEIGHT)
        weights[0] = character;
    return 1;
}

bool text_is_alike(enum collation collation, uint32_t left, uint32_t right)
{
    uint32_t a[EXPANSION_MAX], b[EXPANSION_MAX];
    unsigned count = weights_of(collations[collation].folding, left, a);
    return count == weights_of(collations[collation].folding, right, b) &&
           memcmp(a, b, count * sizeof(*a)) == 0;
}

/* ---- comparing ---- */

struct reader {
    const char *text;
    size_t length, at;
    uint32_t weights[EXPANSION_MAX];
    unsigned count, next;
};

static uint32_t next_weight(struct reader *reader, enum folding folding)
{
    while (reader->next == reader->count) {
        if (reader->at == reader->length)
            return NO_WEIGHT;
        reader->count = weights_of(folding, text_next(reader->text, reader->length, &reader->at),
                                   reader->weights);
        reader->next = 0;
    }
    return reader->weights[reader->next++];
}

/* NO_WEIGHT unless the byte is a character with one weight. */
static inline uint32_t ascii_weight(enum collation collation, uint8_t byte)
{
    static uint32_t known[COLLATION_COUNT][0x100];
    uint32_t *weight = &known[collation][byte], weights[EXPANSION_MAX];
    if (!*weight)
        *weight = byte < 0x80 && weights_of(collations[collation].folding, byte, weights) == 1
                      ? weights[0]
                      : NO_WEIGHT;
    return *weight;
}

int text_compare(enum collation collation, const char *left, size_t left_length, const char *right,
                 size_t right_length)
{
    const struct collation_rule *rule = &collations[collation];
    size_t same = 0;
    for (; same < left_length && same < right_length; same++) {
        if (left[same] == right[same] && (uint8_t)left[same] < 0x80)
            continue;
        uint32_t a = ascii_weight(collation, (uint8_t)left[same]),
                 b = ascii_weight(collation, (uint8_t)right[same]);
        if (a == NO_WEIGHT || b == NO_WEIGHT)
            break;
        if (a != b)
            return a < b ? -1 : 1;
    }
    struct reader first = {left, left_length, .at = same},
                  second = {right, right_length, .at = same};
    for (;;) {
        uint32_t a = next_weight(&first, rule->folding), b = next_weight(&second, rule->folding);
        if (a == NO_WEIGHT || b == NO_WEIGHT) {
            uint32_t space[EXPANSION_MAX];
            if (a == b || !rule->pads)
                return (b == NO_WEIGHT) - (a == NO_WEIGHT);
            weights_of(rule->folding, ' ', space);
            *(a == NO_WEIGHT ? &a : &b) = space[0];
        }
        if (a != b)
            return a < b ? -1 : 1;
    }
}

/* ---- LIKE ---- */

static uint32_t like_next(const struct value *text, size_t *at, bool is_bytes)
{
    return is_bytes ? (uint8_t)text->bytes[(*at)++] : text_next(text->bytes, text->length, at);
}

int text_like(const struct value *text, const struct value *pattern, uint32_t escape,
              enum collation collation)
{
    bool is_bytes = text->type == VALUE_BLOB || pattern->type == VALUE_BLOB;
    size_t at = 0, pattern_at = 0, retry_at = 0, retry_pattern_at = 0;
    for (size_t steps = 0; steps < LIKE_STEPS_MAX + 2 * text->length; steps++) {
        if (pattern_at < pattern->length) {
            uint32_t wanted = like_next(pattern, &pattern_at, is_bytes);
            bool is_escaped = wanted == escape && pattern_at < pattern->length;
            if (is_escaped)
                wanted = like_next(pattern, &pattern_at, is_bytes);
            if (wanted == '%' && !is_escaped) {
                if (pattern_at == pattern->length)
                    return 1;
                retry_at = at;
                retry_pattern_at = pattern_at;
                continue;
            }
            if (at == text->length)
                return 0;
            uint32_t found = like_next(text, &at, is_bytes);
            if (found == wanted || (wanted == '_' && !is_escaped) ||
                (!is_bytes && text_is_alike(collation, found, wanted)))
                continue;
        } else if (at == text->length) {
            return 1;
        }
        if (retry_pattern_at == 0 || retry_at == text->length)
            return 0;
        like_next(text, &retry_at, is_bytes); /* the last % takes one more character */
        at = retry_at;
        pattern_at = retry_pattern_at;
    }
    return -1;
}
