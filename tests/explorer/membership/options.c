/* SPDX-License-Identifier: Apache-2.0 */
/* The names of the rules, and the text form of a model. */
#include "model.h"

#include <stdio.h>
#include <string.h>

const struct rule_entry rule_entries[RULE_COUNT] = {
    [RULE_MB1_NEWEST] = {"MB1-newest", "a replica uses the newest CONFIG in its memory"},
    [RULE_MB2_JOINT] = {"MB2-joint", "voters change only through a joint configuration"},
    [RULE_MB2_ELECT_OLD] = {"MB2-elect-old", "an election needs the old half"},
    [RULE_MB2_ELECT_NEW] = {"MB2-elect-new", "an election needs the new half"},
    [RULE_MB2_COMMIT_R] = {"MB2-commit-r", "commitR needs the old half too"},
    [RULE_MB2_COMMIT_D] = {"MB2-commit-d", "commitD needs the old half too"},
    [RULE_MB2_ROUND] = {"MB2-round", "a nonce round needs the old half too"},
    [RULE_MB3_DURABLE] = {"MB3-durable", "a CONFIG waits until the previous one is commitD"},
    [RULE_MB3_TERM] = {"MB3-term", "a CONFIG waits until the leader's TERM frame is commitD"},
    [RULE_MB4_HALVES] = {"MB4-halves", "W5 is judged in each half, not over all voters"},
    [RULE_MB4_LEARNER] = {"MB4-learner", "a learner that loses its memory is amnesiac"},
    [RULE_MB4_EVEN] = {"MB4-even", "in an even set, intact grants from half of it suffice"},
    [RULE_MB5_VOTE] = {"MB5-vote", "a replica votes whatever its configuration says"},
    [RULE_MB5_FRAMES] = {"MB5-frames", "a replica takes frames whatever its configuration says"},
    [RULE_MB5_REMOVED] = {"MB5-removed", "a voter campaigns until its removal is commitD"},
    [RULE_MB5_LEARNER] = {"MB5-learner",
                          "any non-voter campaigns while its M is above its commitD"},
    [RULE_MB6_NAME] = {"MB6-name", "a deleted replica never returns under its name (also MB7)"},
    [RULE_MB8_VOTE] = {"MB8-vote", "a replica does not vote for a candidate below its floor"},
    [RULE_MB8_CAMPAIGN] = {"MB8-campaign", "a replica does not campaign below its floor"},
    [RULE_MB9_VERSION] = {"MB9-version", "a leader does not act on a version below its log's"},
    [RULE_MB9_RETIRE] = {"MB9-retire", "a retirement needs a final CONFIG of the current version"},
    [RULE_MB10_DISK] = {"MB10-disk", "a node that lost its disk never returns under its id"},
};

static bool parse_set(const char *text, size_t length, struct model *model, uint8_t *ret)
{
    uint8_t set = 0;
    for (size_t at = 0; at < length; at++) {
        if (text[at] < 'A' || text[at] >= 'A' + REPLICAS_MAX)
            return false;
        unsigned index = (unsigned)(text[at] - 'A');
        set |= bit(index);
        if (index >= model->replicas)
            model->replicas = (uint8_t)(index + 1);
    }
    *ret = set;
    return set != 0;
}

/* ABC+D,ABD,ABC: the first voters and learners, then the target of each version. */
static bool parse_move(const char *text, struct model *model)
{
    size_t length = strcspn(text, "+,");
    if (!parse_set(text, length, model, &model->voters))
        return false;
    model->versions = 0;
    for (text += length; *text != 0; text += length) {
        bool learners = *text++ == '+';
        length = strcspn(text, ",");
        if (model->versions == VERSIONS_MAX ||
            !parse_set(text, length, model,
                       learners ? &model->learners : &model->target[++model->versions]))
            return false;
    }
    return model->versions != 0 && (model->voters & model->learners) == 0;
}

static bool parse_rule(const char *text, struct model *model)
{
    for (unsigned rule = 0; rule < RULE_COUNT; rule++) {
        if (strcmp(text, rule_entries[rule].name) == 0) {
            model->without |= UINT32_C(1) << rule;
            return true;
        }
    }
    return false;
}

static bool parse_bound(const char *key, const char *value, struct budget *bounds)
{
    const struct {
        const char *key;
        uint8_t *field;
        int min, max;
    } keys[] = {{"terms", &bounds->terms, 1, TERMS_MAX},  {"appends", &bounds->appends, 0, 9},
                {"powercuts", &bounds->power_cuts, 0, 9}, {"cuts", &bounds->cuts, 0, 9},
                {"installs", &bounds->installs, 0, 9},    {"retires", &bounds->retires, 0, 9},
                {"wipes", &bounds->wipes, 0, 9}};
    int number = value[0] - '0';
    for (size_t at = 0; at < sizeof keys / sizeof keys[0]; at++) {
        if (strcmp(key, keys[at].key) == 0 && number >= keys[at].min && number <= keys[at].max &&
            value[1] == 0) {
            *keys[at].field = (uint8_t)number;
            return true;
        }
    }
    return false;
}

static bool parse_choice(const char *value, const char *off, const char *on, bool *ret)
{
    *ret = strcmp(value, on) == 0;
    return *ret || strcmp(value, off) == 0;
}

static bool parse_word(const char *key, const char *value, struct model *model)
{
    if (strcmp(key, "move") == 0)
        return parse_move(value, model);
    if (strcmp(key, "without") == 0)
        return parse_rule(value, model);
    if (strcmp(key, "mode") == 0)
        return parse_choice(value, "durable", "replicated", &model->replicated);
    if (strcmp(key, "stale") == 0)
        return parse_choice(value, "no", "yes", &model->stale_leaders);
    if (strcmp(key, "liveness") == 0)
        return parse_choice(value, "no", "yes", &model->liveness);
    if (strcmp(key, "floor") == 0)
        return parse_choice(value, "epoch", "position", &model->floor_by_position);
    return parse_bound(key, value, &model->bounds);
}

bool model_parse(const char *text, struct model *ret)
{
    struct model model = {.replicated = true, .liveness = true, .bounds.terms = 1};
    for (text += strspn(text, " "); *text != 0; text += strspn(text, " ")) {
        char word[64];
        int length = (int)strcspn(text, " ");
        snprintf(word, sizeof word, "%.*s", length, text);
        char *value = strchr(word, '=');
        if (value)
            *value++ = 0;
        if (!value || !parse_word(word, value, &model)) {
            fprintf(stderr, "leat-membership: '%.*s' is not valid; see --help\n", length, text);
            return false;
        }
        text += length;
    }
    if (model.versions == 0) {
        fprintf(stderr, "leat-membership: move= is missing, for example move=ABC,ABD\n");
        return false;
    }
    *ret = model;
    return true;
}

int usage_print(void)
{
    puts("usage: leat-membership KEY=VALUE... | --selftest | --selftest-deep\n"
         "  move=ABC+D,ABD,ABC       first voters, +learners, then up to 4 targets; A to G\n"
         "  terms=1..5               terms with a leader; one more election is checked (1)\n"
         "  appends=0..9             records (0)\n"
         "  powercuts=0..9           power losses of one replica (0)\n"
         "  cuts=0..9                truncations to the replica's own commit (0)\n"
         "  installs=0..9            installs that leave the last term unknown (0)\n"
         "  retires=0..9             retirements (0)\n"
         "  wipes=0..9               empty returns; only without MB6-name or MB10-disk (0)\n"
         "  mode=replicated|durable  whether W5 and commitR apply (replicated)\n"
         "  stale=no|yes             leaders run on after a later election (no)\n"
         "  floor=epoch|position     what MB8 compares (epoch)\n"
         "  liveness=yes|no          whether a stuck state is a violation (yes)\n"
         "  without=RULE             switches a rule off; may be repeated\n"
         "exit status: 0 no violation, 1 violation, 2 bad input, 3 too many states or frames\n"
         "rules:");
    for (unsigned rule = 0; rule < RULE_COUNT; rule++)
        printf("  %-14s %s\n", rule_entries[rule].name, rule_entries[rule].text);
    return 0;
}
