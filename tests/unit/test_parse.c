/* SPDX-License-Identifier: Apache-2.0
 *
 * Sizes, durations, points in time, booleans and suggestions, as tables of text and meaning.
 */
#include <inttypes.h>
#include <netdb.h>
#include <regex.h>

#include "../unit_test.h"
#include "base/rng.h"
#include "base/text/parse.h"
#include "base/text/parse_option.h"
#include "base/text/suggest.h"

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))
#define MIB         (1ULL << 20)
#define GIB         (1ULL << 30)
#define S           1000000000ULL
#define HOUR        (3600 * S)
#define DAY         (24 * HOUR)
#define NOW         (1798247059 * S) /* 2026-12-26T01:04:19Z */
#define TODAY       (1798243200 * S)
#define UNTOUCHED   77

struct row {
    const char *text;
    uint64_t value;
};

struct refusal {
    const char *text;
    enum leat_parse result;
};

typedef enum leat_parse parser(const char *text, uint64_t *ret_value);

static void accepts(parser *parse, const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t value = UNTOUCHED;
        enum leat_parse result = parse(rows[i].text, &value);
        if (result != LEAT_PARSED || value != rows[i].value)
            fail_msg("'%s': result %d, value %" PRIu64, rows[i].text, result, value);
    }
}

static void refuses(parser *parse, const struct refusal *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t value = UNTOUCHED;
        enum leat_parse result = parse(rows[i].text, &value);
        if (result != rows[i].result || value != UNTOUCHED)
            fail_msg("'%s': result %d, value %" PRIu64, rows[i].text, result, value);
    }
}

static enum leat_parse size(const char *text, uint64_t *ret_value)
{
    return leat_parse_size(text, 1, ret_value);
}

static enum leat_parse duration(const char *text, uint64_t *ret_value)
{
    return leat_parse_duration(text, 0, ret_value);
}

static enum leat_parse seconds(const char *text, uint64_t *ret_value)
{
    return leat_parse_duration(text, S, ret_value);
}

static enum leat_parse instant(const char *text, uint64_t *ret_value)
{
    struct leat_instant found = {.ns = *ret_value};
    enum leat_parse result = leat_parse_instant(text, NOW, &found);
    *ret_value = found.ns;
    return result;
}

/* clang-format off */
static void test_sizes(void **state)
{
    static const struct row good[] = {
        {"0", 0}, {"4096", 4096}, {"010", 10}, {"100B", 100}, {"64KiB", 65536}, {"64k", 65536},
        {"16M", 16 * MIB}, {"16 MiB", 16 * MIB}, {"16mib", 16 * MIB}, {"16Mi", 16 * MIB},
        {" 16\u00a0MB ", 16 * MIB}, {"30m", 30 * MIB}, {"10G", 10 * GIB}, {"10GB", 10 * GIB},
        {"2 gigabytes", 2 * GIB}, {"1.5GiB", 1536 * MIB}, {".5G", 512 * MIB}, {"0.1K", 102},
        {"1TiB", 1024 * GIB}, {"1GiB 512MiB", 1536 * MIB}, {"1_000_000", 1000000}, {"1e3", 1000},
        {"0x1000", 4096}, {"18446744073709551615", UINT64_MAX}, {"16383PiB", 16383ULL << 50},
    };
    static const struct refusal bad[] = {
        {"", LEAT_PARSE_SYNTAX}, {"MiB", LEAT_PARSE_SYNTAX}, {"-1", LEAT_PARSE_SYNTAX},
        {"1,5G", LEAT_PARSE_SYNTAX}, {"1,000", LEAT_PARSE_SYNTAX}, {"1 000", LEAT_PARSE_SYNTAX},
        {"1.2.3G", LEAT_PARSE_SYNTAX}, {"10Gbit", LEAT_PARSE_SYNTAX}, {"1M1G", LEAT_PARSE_SYNTAX},
        {"1G1G", LEAT_PARSE_SYNTAX}, {"nan", LEAT_PARSE_SYNTAX}, {"1h", LEAT_PARSE_SYNTAX},
        {"1G 5", LEAT_PARSE_NO_UNIT}, {"1.5", LEAT_PARSE_FRACTION}, {"1e-3", LEAT_PARSE_FRACTION},
        {"0.0001K", LEAT_PARSE_FRACTION}, {"0.00000000000000000000001P", LEAT_PARSE_FRACTION},
        {"18446744073709551616", LEAT_PARSE_TOO_LARGE}, {"16384PiB", LEAT_PARSE_TOO_LARGE},
        {"16383P 1024T", LEAT_PARSE_TOO_LARGE}, {"1e30", LEAT_PARSE_TOO_LARGE},
        {"340282366920938463463374607431768211457", LEAT_PARSE_TOO_LARGE},
    };
    (void)state;
    accepts(size, good, COUNT(good));
    refuses(size, bad, COUNT(bad));
}

static void test_durations(void **state)
{
    static const struct row good[] = {
        {"0", 0}, {"7ns", 7}, {"5us", 5000}, {"5\u00b5s", 5000}, {"150MS", 150000000},
        {"10min", 600 * S}, {"30m", 1800 * S}, {"30M", 1800 * S}, {"24h", DAY}, {"7d", 7 * DAY},
        {"7 Days", 7 * DAY}, {"2w", 14 * DAY}, {"1y", 365 * DAY}, {"1.5h", 5400 * S},
        {"1h30m", 5400 * S}, {"1h 30min", 5400 * S}, {"0.1s", S / 10}, {"1m0.5s", 60 * S + S / 2},
    };
    static const struct refusal bad[] = {
        {"30", LEAT_PARSE_NO_UNIT}, {"1h30", LEAT_PARSE_NO_UNIT}, {"-1h", LEAT_PARSE_SYNTAX},
        {"1:30", LEAT_PARSE_SYNTAX}, {"1h 1h", LEAT_PARSE_SYNTAX}, {"1MiB", LEAT_PARSE_SYNTAX},
        {"1 month", LEAT_PARSE_MONTHS}, {"585y", LEAT_PARSE_TOO_LARGE},
        {"0.5ns", LEAT_PARSE_FRACTION},
    };
    static const struct row bare[] = {
        {"5", 5 * S}, {"0.05", S / 20}, {"5.", 5 * S}, {"1e-3", 1000000}, {"+2", 2 * S},
        {"5ms", 5000000},
    };
    static const struct row ages[] = {{"6m", 360 * S}, {"6MIN", 360 * S}, {"1H30M", 5400 * S}};
    static const struct refusal months[] = {{"6M", LEAT_PARSE_MONTHS}, {"1y 6 M", LEAT_PARSE_MONTHS}};
    (void)state;
    accepts(duration, good, COUNT(good));
    refuses(duration, bad, COUNT(bad));
    accepts(seconds, bare, COUNT(bare));
    accepts(leat_parse_age, ages, COUNT(ages));
    refuses(leat_parse_age, months, COUNT(months));
}

static void test_instants(void **state)
{
    static const struct row good[] = {
        {"0", 0}, {"1798247059", NOW}, {"1798247059.5", NOW + S / 2}, {"1798247059000", NOW},
        {"1798247059000000", NOW}, {"1798247059000000001", NOW + 1}, {"@5", 5 * S},
        {"20261226", TODAY}, {"20261226010419", NOW}, {"202612260104", NOW - 19 * S},
        {"20261226T010419Z", NOW}, {"2026-12-26", TODAY}, {"2026/12/26 1:04:19", NOW},
        {"2026-12-26T01:04:19Z", NOW}, {"2026-12-26t01:04:19,25z", NOW + S / 4},
        {"2026-12-26 01:04:19 UTC", NOW}, {"2026-12-26 10:04:19 +0900", NOW},
        {"2026-12-25T19:34:19-05:30", NOW}, {"2026-12-26 03:04:19 GMT+2", NOW},
        {"2026-12-26 10:04:19 local", NOW}, {"2026-12-26+01", TODAY - HOUR},
        {"Sat, 26 Dec 2026 01:04:19 +0000", NOW}, {"2999-01-01", UINT64_MAX},
        {"now", NOW}, {"Today", TODAY}, {"yesterday", TODAY - DAY}, {"today local", TODAY - 9 * HOUR},
        {"today -05:00", TODAY - 19 * HOUR}, {"01:04:19", NOW}, {"yesterday 23:00", TODAY - HOUR},
        {"-10m", NOW - 600 * S}, {"-1d", NOW - DAY}, {"1h ago", NOW - HOUR}, {"now-1h", NOW - HOUR},
        {"2 Hours AGO", NOW - 2 * HOUR}, {"1h", NOW - HOUR}, {"-100y", 0},
    };
    static const struct refusal bad[] = {
        {"", LEAT_PARSE_SYNTAX}, {"2026", LEAT_PARSE_SYNTAX}, {"20261332", LEAT_PARSE_SYNTAX},
        {"17982470590", LEAT_PARSE_SYNTAX}, {"2026-02-30", LEAT_PARSE_SYNTAX},
        {"01/02/2026", LEAT_PARSE_SYNTAX}, {"1969-12-31", LEAT_PARSE_SYNTAX},
        {"2026-12-26 10:04 JST", LEAT_PARSE_SYNTAX}, {"2026-12-26 10:04 pm", LEAT_PARSE_SYNTAX},
        {"2026-12-26 10:04+16", LEAT_PARSE_SYNTAX}, {"now 1h", LEAT_PARSE_SYNTAX},
        {"soon", LEAT_PARSE_SYNTAX}, {"-10", LEAT_PARSE_NO_UNIT}, {"-6M", LEAT_PARSE_MONTHS},
        {"99999999999999999999", LEAT_PARSE_TOO_LARGE},
    };
    struct leat_instant found;
    (void)state;
    assert_int_equal(setenv("TZ", "JST-9", 1), 0);
    accepts(instant, good, COUNT(good));
    refuses(instant, bad, COUNT(bad));
    assert_true(leat_parse_instant("2026-12-26", NOW, &found) == LEAT_PARSED && found.assumed_utc);
    assert_true(leat_parse_instant("10:00Z", NOW, &found) == LEAT_PARSED && !found.assumed_utc);
}
/* clang-format on */

static void test_booleans(void **state)
{
    static const char *const words[] = {"FALSE", "True", "no", "yes", "Off", "ON", "n", "Y"};
    bool value = false;
    (void)state;
    for (size_t i = 0; i < COUNT(words); i++)
        assert_true(leat_parse_bool(words[i], &value) && value == (i % 2 == 1));
    assert_false(leat_parse_bool("", &value));
    assert_false(leat_parse_bool("tru", &value));
    assert_false(leat_parse_bool("yes no", &value));
}

static void test_printed_amounts_read_back(void **state)
{
    char text[LEAT_AMOUNT_BYTES];
    (void)state;
    assert_string_equal(leat_size_text(1536 * MIB, text), "1536MiB");
    assert_string_equal(leat_duration_text(DAY, text), "24h");
    assert_string_equal(leat_duration_text(7 * DAY, text), "7d");
    const uint64_t values[] = {0, 1, 1000, 1025, GIB, 90 * S, 365 * DAY, 1ULL << 63, UINT64_MAX};
    for (size_t i = 0; i < COUNT(values); i++) {
        accepts(size, &(struct row){leat_size_text(values[i], text), values[i]}, 1);
        accepts(duration, &(struct row){leat_duration_text(values[i], text), values[i]}, 1);
    }
}

static void test_suggestions(void **state)
{
    static const char *const known[] = {"append", "tail", "tail-position", "data_dir", "ls"};
    static const char *const rows[][2] = {
        {"apend", "append"},      {"tial", "tail"},        {"TAIL", "tail"}, {"app", "append"},
        {"data-dir", "data_dir"}, {"datadir", "data_dir"}, {"sing", "-"},    {"x", "-"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct leat_suggestion suggestion = {.typed = rows[i][0]};
        for (size_t j = 0; j < COUNT(known); j++)
            leat_suggest(&suggestion, known[j]);
        assert_string_equal(suggestion.best ? suggestion.best : "-", rows[i][1]);
    }
}

static void test_options(void **state)
{
    static const struct {
        const char *text;
        enum leat_unit unit;
        uint64_t value; /* 0: refused */
    } rows[] = {
        {"010", LEAT_UNIT_COUNT, 10},    {"1KiB", LEAT_UNIT_COUNT, 1024},
        {"10k", LEAT_UNIT_COUNT, 0},     {"-1", LEAT_UNIT_COUNT, 0},
        {"", LEAT_UNIT_COUNT, 0},        {"1G", LEAT_UNIT_BYTES, GIB},
        {"2G", LEAT_UNIT_BYTES, 0},      {"64", LEAT_UNIT_MIB, 64},
        {"1.5GiB", LEAT_UNIT_MIB, 1536}, {"500K", LEAT_UNIT_MIB, 0},
        {"250", LEAT_UNIT_MS, 250},      {"1m", LEAT_UNIT_MS, 60000},
        {"1KiB", LEAT_UNIT_MS, 1024},    {"7d", LEAT_UNIT_S, 604800},
        {"6M", LEAT_UNIT_S, 0},          {"1500ms", LEAT_UNIT_S, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        char expected[LEAT_EXPECTED_BYTES];
        uint64_t value = 0;
        assert_int_equal(leat_parse_option(rows[i].text, rows[i].unit, 0, GIB, &value, expected),
                         rows[i].value != 0);
        assert_int_equal(value, rows[i].value);
    }
}

static void test_listen_addresses(void **state)
{
    static const char *const rows[][2] = {
        /* the text and its host */
        {":80", "0.0.0.0"},  {"localhost:080", "127.0.0.1"},
        {"[::1]:80", "::1"}, {"::1:80", ""},
        {"127.1:80", ""},    {"[]:80", ""},
        {"80", ""},          {":0", ""},
        {":65616", ""},      {"[:", ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct sockaddr_storage address;
        char host[64] = "", port[8] = "";
        if (leat_parse_listen(rows[i][0], 0, &address))
            (void)getnameinfo((struct sockaddr *)&address, sizeof(address), host, sizeof(host),
                              port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
        assert_string_equal(host, rows[i][1]);
        assert_string_equal(port, host[0] ? "80" : "");
    }
}

static void test_server_addresses(void **state)
{
    static const struct {
        const char *text, *host; /* NULL: refused */
        uint16_t port;
    } rows[] = {
        {"db1", "db1", 7500},      {"db1:80", "db1", 80},
        {"[::1]", "::1", 7500},    {"[::1]:80", "::1", 80},
        {"::1:7600", NULL, 0},     {"::1", NULL, 0},
        {":80", NULL, 0},          {"db1:", NULL, 0},
        {"db1:0", NULL, 0},        {"db1:+80", NULL, 0},
        {" db1", NULL, 0},         {"db1:80 ", NULL, 0},
        {"[::1]80", NULL, 0},      {"", NULL, 0},
        {"tcp://db1:80", NULL, 0}, {"db1:18446744073709551696", NULL, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct leat_endpoint given = {0};
        assert_int_equal(leat_parse_server(rows[i].text, 7500, &given), rows[i].host != NULL);
        assert_string_equal(given.host, rows[i].host ? rows[i].host : "");
        assert_int_equal(given.port, rows[i].port);
    }
    assert_false(leat_parse_server("db1", 0, &(struct leat_endpoint){0}));
}

/* The grammar as a regular expression decides what is an address, and where its parts are. */
static void test_endpoints_follow_their_grammar(void **state)
{
    static const char *const pieces[] = {"[",  "]",     ":",     ":", "::1", "db", "10.0.0.1", "0",
                                         "80", "65535", "65536", ",", "/",   " ",  "%eth0",    "-"};
    struct leat_rng rng = {1};
    unsigned accepted = 0;
    regex_t grammar;
    (void)state;
    assert_int_equal(
        regcomp(&grammar, "^(\\[([^][,/ ]+)]|([^][,/ :]*))(:([0-9]+))?$", REG_EXTENDED), 0);
    for (unsigned round = 0; round < 20000; round++) {
        char text[64] = "";
        regmatch_t parts[6];
        struct leat_endpoint given = {0};
        for (size_t left = leat_rng_below(&rng, 7), at = 0; left > 0; left--)
            at += (size_t)snprintf(text + at, sizeof(text) - at, "%s",
                                   pieces[leat_rng_below(&rng, COUNT(pieces))]);
        const bool matches = regexec(&grammar, text, COUNT(parts), parts, 0) == 0;
        const bool has_port = matches && parts[5].rm_so >= 0;
        const double port = has_port ? strtod(text + parts[5].rm_so, NULL) : 0;
        assert_int_equal(leat_split_endpoint(text, &given), matches && port <= UINT16_MAX);
        if (!matches || port > UINT16_MAX)
            continue;
        const regmatch_t host = parts[parts[2].rm_so >= 0 ? 2 : 3];
        text[host.rm_eo] = 0;
        assert_string_equal(given.host, text + host.rm_so);
        assert_int_equal(given.has_port, has_port);
        assert_int_equal(given.port, (unsigned)port);
        accepted += has_port;
    }
    regfree(&grammar);
    assert_true(accepted > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sizes),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_instants),
        cmocka_unit_test(test_booleans),
        cmocka_unit_test(test_printed_amounts_read_back),
        cmocka_unit_test(test_options),
        cmocka_unit_test(test_listen_addresses),
        cmocka_unit_test(test_server_addresses),
        cmocka_unit_test(test_endpoints_follow_their_grammar),
        cmocka_unit_test(test_suggestions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
