/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of the transaction model, and the words that describe a search. */
#include "model.h"

#include <stdio.h>
#include <string.h>

const struct rule_entry rule_entries[RULE_COUNT] = {
    [RULE_TX1_VOTE] = {"TX1-vote", "a leader tells its vote only at commitD", "txns=AB elections=1",
                       VERDICT_PARTIAL},
    [RULE_TX1_OWN] = {"TX1-own", "it counts its own vote only at commitD", "txns=AB elections=1",
                      VERDICT_PARTIAL},
    [RULE_TX1_ABSENT] = {"TX1-absent", "it says absent only from its table at commitD",
                         "txns=AB elections=1", VERDICT_FALSE_OK},
    [RULE_TX1_CLIENT] = {"TX1-client", "the client hears a vote only at commitD",
                         "txns=AB elections=1", VERDICT_FALSE_OK},
    [RULE_TX2] = {"TX2", "a row never aborts by timeout", "txns=AB", VERDICT_FALSE_OK},
    [RULE_TX3_BAR] = {"TX3-bar", "a log that has not voted says absent only behind a bar",
                      "txns=AB", VERDICT_FALSE_OK},
    [RULE_TX3_INSIST] = {"TX3-insist", "a row that stands makes the other logs bar their parts",
                         "txns=AB", VERDICT_STUCK},
    [RULE_TX3_FLOOR] = {"TX3-floor", "an evicted bar raises the floor", "txns=AB,AB",
                        VERDICT_FALSE_OK},
    [RULE_TX3_ANSWER] = {"TX3-answer", "a floor bars only a position that a question has stated",
                         "txns=AB elections=1 bars=2", VERDICT_FALSE_OK},
    [RULE_TX3_ROW] = {"TX3-row", "a log with the row never says absent, whatever it bars",
                      "txns=AB deletions=1", VERDICT_FALSE_OK},
    [RULE_TX3_ONCE] = {"TX3-once", "a repeated part gets no second vote", "txns=AB",
                       VERDICT_FALSE_NO},
    [RULE_TX4_WAIT] = {"TX4-wait", "a row is forgotten only when all logs have published",
                       "txns=AB", VERDICT_PARTIAL},
    [RULE_TX4_DURABLE] = {"TX4-durable", "a leader says published only at commitD",
                          "txns=AB elections=1", VERDICT_PARTIAL},
    [RULE_TX4_ABSENT] = {"TX4-absent", "to a committed row, absent means published", "txns=AB",
                         VERDICT_STUCK},
    [RULE_TX5] = {"TX5", "the client hears no only from a refusal", "txns=AB", VERDICT_FALSE_NO},
    [RULE_TX7_BATCH] = {"TX7-batch", "DECIDE and its records commit together",
                        "txns=AB elections=1", VERDICT_FALSE_OK},
    [RULE_TX7_ONCE] = {"TX7-once", "only a row that is undecided at the log's end is committed",
                       "txns=AB", VERDICT_TWICE},
    [RULE_TX8_APPENDS] = {"TX8-appends", "appends wait for a lock", "txns=A0B appends=1",
                          VERDICT_CONDITION},
    [RULE_TX8_PARTS] = {"TX8-parts", "a locked log refuses parts", "txns=A0B,AB",
                        VERDICT_CONDITION},
    [RULE_TX8_ALONE] = {"TX8-alone", "a condition needs a log without undecided parts",
                        "txns=A0B,AB", VERDICT_CONDITION},
    [RULE_TX9_TAIL] = {"TX9-tail", "a tail waits for undecided parts", "txns=AB", VERDICT_TAIL},
    [RULE_TX9_FENCE] = {"TX9-fence", "a fence waits for undecided parts", "txns=AB fences=1",
                        VERDICT_FENCE},
    [RULE_TX10] = {"TX10", "no trim passes the PREPARE frame of a row", "txns=AB trims=1",
                   VERDICT_STUCK},
    [RULE_TX11_CLOSE] = {"TX11-close", "a log refuses parts before it is deleted",
                         "txns=AB deletions=1", VERDICT_FALSE_OK},
    [RULE_TX11_DRAIN] = {"TX11-drain", "a log is deleted only without rows", "txns=AB deletions=1",
                         VERDICT_FALSE_OK},
    [RULE_TX11_ABSENT] = {"TX11-absent", "a deleted log counts as absent", "txns=AB deletions=1",
                          VERDICT_STUCK},
};

static bool txns_parse(const char *text, struct model *model)
{
    model->txn_count = 1;
    for (; *text; text++) {
        unsigned txn = model->txn_count - 1;
        unsigned log = (unsigned)(*text - 'A');
        if (*text == ',' && model->logs_of[txn] != 0 && model->txn_count < TXNS_MAX) {
            model->txn_count++;
            continue;
        }
        if (log >= LOGS_MAX || (model->logs_of[txn] & bit(log)))
            return false;
        model->logs_of[txn] |= bit(log);
        model->log_count = log < model->log_count ? model->log_count : log + 1;
        if (text[1] >= '0' && text[1] <= '9')
            model->condition[txn][log] = (uint8_t)(*++text - '0');
    }
    return model->logs_of[model->txn_count - 1] != 0;
}

static bool word_parse(const char *key, const char *value, struct model *model)
{
    static const char *const budgets[BUDGET_COUNT] = {"elections", "appends",   "fences",
                                                      "trims",     "deletions", "bars"};
    unsigned digit = value[0] && !value[1] ? (unsigned)(value[0] - '0') : 10;
    for (unsigned at = 0; at < BUDGET_COUNT; at++) {
        if (strcmp(key, budgets[at]) == 0) {
            model->budgets[at] = (uint8_t)digit;
            return digit <= 9;
        }
    }
    for (unsigned rule = 0; rule < RULE_COUNT && strcmp(key, "without") == 0; rule++) {
        if (strcmp(value, rule_entries[rule].name) == 0) {
            model->without |= 1u << rule;
            return true;
        }
    }
    if (strcmp(key, "window") == 0) {
        model->window = digit;
        return digit >= 1 && digit <= WINDOW_MAX;
    }
    if (strcmp(key, "rows") == 0) {
        model->rows = digit;
        return digit >= 1 && digit <= TXNS_MAX;
    }
    if (strcmp(key, "deposed") == 0) {
        model->has_deposed = strcmp(value, "yes") == 0;
        return model->has_deposed || strcmp(value, "no") == 0;
    }
    return strcmp(key, "txns") == 0 && model->txn_count == 0 && txns_parse(value, model);
}

bool model_parse(const char *text, struct model *ret)
{
    char word[64];
    int used = 0;
    *ret = (struct model){.window = 2, .rows = TXNS_MAX};
    memset(ret->condition, NO_CONDITION, sizeof ret->condition);
    for (; sscanf(text, "%63s%n", word, &used) == 1; text += used) {
        char *value = strchr(word, '=');
        if (value)
            *value++ = 0;
        if (value && word_parse(word, value, ret))
            continue;
        (void)fprintf(stderr, "leat-transactions: '%s=%s' is not valid; see --help\n", word,
                      value ? value : "");
        return false;
    }
    if (ret->txn_count == 0)
        (void)fprintf(stderr, "leat-transactions: txns= is missing; see --help\n");
    return ret->txn_count != 0;
}

int usage_print(void)
{
    puts("usage: leat-transactions KEY=VALUE... | --selftest | --selftest-deep\n"
         "  txns=A0B,BC     one or two transactions over logs A to C; a digit is a condition\n"
         "  elections=0..9  changes of leader (0)\n"
         "  deposed=no|yes  the last leader runs on, and may be elected again (no)\n"
         "  appends=0..9    plain records (0)\n"
         "  fences=0..9     fences that shut the transactions' writers out (0)\n"
         "  trims=0..9      trims (0)\n"
         "  deletions=0..9  deletions of a log (0)\n"
         "  bars=0..9       bars of other transactions; a log keeps one bar by name (0)\n"
         "  rows=1..2       parts that a log holds at one time (2)\n"
         "  window=1..3     uncommitted frames of a leader (2)\n"
         "  without=RULE    switches a rule off; may be repeated\n"
         "exit status: 0 no violation, 1 violation, 2 bad input, 3 too many states\n"
         "rules:");
    for (unsigned rule = 0; rule < RULE_COUNT; rule++)
        printf("  %-12s %s\n", rule_entries[rule].name, rule_entries[rule].text);
    return 0;
}
