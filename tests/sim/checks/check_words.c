/* SPDX-License-Identifier: Apache-2.0
 *
 * What a leader holds of others is their own word, in this term and of their present life: who
 * voted for it, what they have, and whose amnesia it may end. And who was amnesiac is whole when it
 * is not so any more.
 */
#include <string.h>

#include "check_private.h"
#include "map.h"
#include "stand_ins.h"
#include "storage/peek.h"

/* What a node acknowledged to another, of one log. */
struct word {
    uint32_t term;
    uint64_t incarnation; /* its newest in that term */
    uint64_t memory_pos, durable_pos;
    uint64_t round;      /* of the term, in any life */
    bool forgot;         /* it said in this life that it is amnesiac or damaged */
    uint64_t round_then; /* of who leads, when it first did */
};

static struct word words[SIM_HOSTS_MAX][SIM_HOSTS_MAX][LEDGER_LOGS_MAX]; /* from, to */
static struct sim_map grants; /* by grant_key(): the candidate */
/* When the node last started: known as replicated (it was amnesiac), and what it had said that it
 * has durably and was committed (it was damaged). */
static struct {
    uint64_t replicated, durable;
} owed[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
/* Where in what is committed each term begins; 0: nothing of it is, or not yet. */
static struct {
    uint64_t begins[TERMS_MAX];
    uint32_t last;
} terms[LEDGER_LOGS_MAX];

void check_words_begin(void)
{
    memset(owed, 0, sizeof(owed));
    memset(terms, 0, sizeof(terms));
    grants = (struct sim_map){0};
}

/* ---- what is said ---- */

static struct sim_map_key grant_key(uint32_t log_id, unsigned voter, uint64_t name, bool amnesiac,
                                    uint32_t term)
{
    return (struct sim_map_key){log_id, name << 32 | (2 * voter + amnesiac), term};
}

static void grant_note(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    bool amnesiac = message->flags & LEAT_MESSAGE_AMNESIAC;
    const struct node_log *log = check_replicas[node][log_id].log; /* none in its first pass */
    struct sim_map_key key = grant_key(log_id, node, message->from_name, amnesiac, message->term);
    if (!(message->flags & LEAT_MESSAGE_GRANTED) || message->flags & LEAT_MESSAGE_PRE)
        return;
    map_put(&grants, key, message->to);
    if (!amnesiac && log && log->core.amnesiac)
        world_fail("W5", "node %u is amnesiac of log %u and grants its vote as intact", node + 1,
                   log_id);
}

/* G1: nothing is acknowledged to a leader but what was compared with its log in its term. */
static void ack_note(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    struct word *word = &words[node][message->to][log_id];
    const struct node_log *log = check_replicas[node][log_id].log;
    const struct leat_core *core = &log->core;
    const struct node_log *leader = check_replicas[message->to][log_id].log;
    if (core->term != message->term || check_host_of(log, core->leader) != message->to ||
        !core->reconciled)
        world_fail("G1",
                   "node %u acknowledges log %u to node %u in term %u and is not reconciled with "
                   "it",
                   node + 1, log_id, message->to + 1, message->term);
    if (word->term != message->term)
        *word = (struct word){.term = message->term};
    if (word->incarnation != message->from_incarnation)
        *word = (struct word){
            .term = message->term, .incarnation = message->from_incarnation, .round = word->round};
    if (message->memory_pos > word->memory_pos)
        word->memory_pos = message->memory_pos;
    if (message->durable_pos > word->durable_pos)
        word->durable_pos = message->durable_pos;
    if (message->round > word->round)
        word->round = message->round;
    if (!(message->flags & (LEAT_MESSAGE_AMNESIAC | LEAT_MESSAGE_DAMAGED)) || word->forgot)
        return;
    word->forgot = true;
    word->round_then = leader && leader->core.term == message->term ? leader->core.round : 0;
}

static unsigned answered_since(unsigned leader, uint32_t log_id,
                               const struct leat_log_config *config, const struct word *forgot)
{
    unsigned set = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct word *word = &words[configs_host(config, i)][leader][log_id];
        set |= (unsigned)(configs_host(config, i) == leader ||
                          (word->term == forgot->term && word->round > forgot->round_then))
               << i;
    }
    return set;
}

/* W5 b, c: a leader ends the amnesia or damage of who said that, when its own TERM frame is
 * known as replicated and a majority answered a round that was begun since. */
static void clears_look(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    const struct word *word = &words[message->to][node][log_id];
    const struct replica *leader = &check_replicas[node][log_id];
    const struct leat_core *core = &leader->log->core;
    const struct leat_run *last = &core->runs[core->run_count - 1];
    if (!(message->flags & LEAT_MESSAGE_CLEARS) || core->term != message->term ||
        (word->term == message->term && word->incarnation != message->to_incarnation))
        return; /* of a life that has ended: nobody takes it */
    /* The pass may have appended a CONFIG frame already. */
    const struct leat_log_config *config = &leader->log->group.config;
    unsigned answered = answered_since(node, log_id, config, word);
    if (word->term != message->term || !word->forgot ||
        !(configs_is_quorum(config, answered) ||
          configs_is_quorum(leader->config, answered_since(node, log_id, leader->config, word))))
        world_fail("W5",
                   "node %u ends the amnesia or damage of node %u in log %u, term %u, and only the "
                   "starred answered a round since it said that in %s",
                   node + 1, message->to + 1, log_id, message->term,
                   configs_text(config, answered));
    if (last->term != message->term || message->commit_r <= last->first_pos)
        world_fail("W5",
                   "node %u ends the amnesia or damage of node %u of log %u by %lu, below its "
                   "own term's "
                   "frame",
                   node + 1, message->to + 1, log_id, (unsigned long)message->commit_r);
}

void check_word(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    if (message->kind == LEAT_MESSAGE_VOTE_REPLY)
        grant_note(node, message, log_id);
    else if (!check_replicas[node][log_id].log)
        return;
    else if (message->kind == LEAT_MESSAGE_APPEND_ACK)
        ack_note(node, message, log_id);
    else if (message->kind == LEAT_MESSAGE_APPEND)
        clears_look(node, message, log_id);
}

/* ---- what is made of it ---- */

/* MB4: a majority granted and half of the voters are intact, or a majority is amnesiac. */
static bool half_elects(unsigned half, unsigned intact, unsigned amnesiac)
{
    return configs_is_majority(half, amnesiac) ||
           (configs_is_majority(half, intact | amnesiac) &&
            2 * __builtin_popcount(half & intact) >= __builtin_popcount(half));
}

static bool has_granted(const struct node_log *log, const struct leat_replica *voter, bool amnesiac,
                        unsigned candidate)
{
    uint64_t to;
    struct sim_map_key key =
        grant_key(log->id, voter->node_id - 1, voter->name, amnesiac, log->core.term);
    return map_get(&grants, key, &to) && to == candidate;
}

/* R1, W5, MB2, MB5, MB6: each half voted for who leads in this very term, under the names that its
 * configuration lists. Who lost its memory after it had voted says so when it is asked again, and
 * may count as intact or as amnesiac. */
static void elected_look(unsigned node, const struct replica *before, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct leat_log_config *config = check_replicas[node][log->id].config;
    bool was_amnesiac =
        before->log == log && before->amnesiac && core->counters.amnesia_accepted == 0;
    unsigned intact = 0, amnesiac = 0;
    if (before->log == log && before->role == LEAT_LEADER && before->term == core->term)
        return;
    for (unsigned i = 0; i < config->count; i++) {
        const struct leat_replica *voter = &config->replicas[i];
        bool is_self = voter->node_id == node + 1 && voter->name == core->name;
        intact |= (unsigned)(is_self ? !was_amnesiac : has_granted(log, voter, false, node)) << i;
        amnesiac |= (unsigned)(is_self ? was_amnesiac : has_granted(log, voter, true, node)) << i;
    }
    if (!half_elects(config->voters, intact, amnesiac) ||
        (config->old_voters != 0 && !half_elects(config->old_voters, intact, amnesiac)))
        world_fail(
            "W5",
            "node %u leads log %u in term %u with the votes of %d amnesiacs and the starred in %s",
            node + 1, log->id, core->term, __builtin_popcount(amnesiac),
            configs_text(config, intact));
}

/* R8, MB6: what a leader counts a member for, that member said in this term, in the life that is
 * known. */
static void match_look(unsigned node, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct leat_log_config *config = check_replicas[node][log->id].config;
    for (uint64_t left = core->members; left != 0; left &= left - 1) {
        const struct leat_core_peer *peer = &core->peers[__builtin_ctzll(left)];
        unsigned i = check_host_of(log, (unsigned)__builtin_ctzll(left));
        const struct word *word = &words[i][node][log->id];
        if (i == node || !peer->matched || cluster.nodes[i].lost ||
            (word->term == core->term && word->incarnation > peer->incarnation))
            continue;
        if (stand_ins_were_used(i, log->id) && peer->misnamed) {
            if (peer->round_acked != 0)
                world_fail("TC5", "node %u leads log %u and counts a round of node %u's cache",
                           node + 1, log->id, i + 1);
            continue;
        }
        uint32_t name = config->replicas[configs_find(config, i)].name;
        if (check_replicas[i][log->id].newest_name <= name && !peer->misnamed)
            world_fail("MB6",
                       "node %u leads log %u and counts node %u, which never had the name %u",
                       node + 1, log->id, i + 1, name);
        if (word->term != core->term || word->incarnation != peer->incarnation ||
            peer->memory_pos > word->memory_pos || peer->durable_pos > word->durable_pos)
            world_fail("R8",
                       "node %u leads log %u in term %u and takes node %u to have it to %lu, "
                       "durable to %lu, which it did not say in this life",
                       node + 1, log->id, core->term, i + 1, (unsigned long)peer->memory_pos,
                       (unsigned long)peer->durable_pos);
    }
}

/* W5 a, V6: who is healed has what was known as replicated when it came back without its memory, or
 * what it had durably when its disk was damaged. */
static void healed_look(unsigned node, const struct replica *before, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (before->log != log)
        return;
    bool is_healed = (before->damaged || before->uncertain) && !core->damaged && !core->uncertain;
    if (is_healed && core->counters.damage_accepted == 0 &&
        core->durable_pos < owed[node][log->id].durable)
        world_fail(
            "V6",
            "node %u is not damaged in log %u any more and has it durably to %lu, below %lu, "
            "which it had",
            node + 1, log->id, (unsigned long)core->durable_pos,
            (unsigned long)owed[node][log->id].durable);
    /* The rest of what it had acknowledged was not committed, and no leader counts it now (R8).
     * If the other replicas commit those frames later, this one does not owe them (ADR 0065). */
    struct replica *replica = &check_replicas[node][log->id];
    if (is_healed && replica->said_durable_pos > core->durable_pos)
        replica->said_durable_pos = core->durable_pos;
    if (before->amnesiac && !core->amnesiac && core->counters.won_by_amnesiacs == 0 &&
        core->counters.amnesia_accepted == 0 && core->memory_pos < owed[node][log->id].replicated)
        world_fail("W5",
                   "node %u is not amnesiac of log %u any more and has it to %lu, below %lu, which "
                   "was replicated when it came back",
                   node + 1, log->id, (unsigned long)core->memory_pos,
                   (unsigned long)owed[node][log->id].replicated);
}

void check_words(unsigned node, const struct replica *before, const struct node_log *log)
{
    healed_look(node, before, log);
    if (log->core.role != LEAT_LEADER)
        return;
    elected_look(node, before, log);
    match_look(node, log);
}

/* ---- lives ---- */

void check_words_committed(uint32_t log_id, const struct leat_core *core)
{
    uint32_t last = terms[log_id].last;
    for (uint32_t i = core->run_count; i > 0 && core->runs[i - 1].term > last; i--) {
        const struct leat_run *run = &core->runs[i - 1];
        if (run->first_pos >= core->commit_d || run->term >= TERMS_MAX)
            continue;
        terms[log_id].begins[run->term] = run->first_pos;
        if (terms[log_id].last < run->term)
            terms[log_id].last = run->term;
    }
}

/* What it said in a term it had as that term's leader did: later leaders may have replaced it. */
void check_words_life(unsigned node, uint32_t log_id, uint64_t replicated_pos,
                      const struct replica *said)
{
    uint64_t committed_pos = check_truths[log_id].commit_d;
    for (uint32_t term = said->said_durable_term + 1; term <= terms[log_id].last; term++) {
        uint64_t begin = terms[log_id].begins[term];
        if (begin > 0 && begin < committed_pos)
            committed_pos = begin;
    }
    owed[node][log_id].replicated = replicated_pos;
    owed[node][log_id].durable =
        said->said_durable_pos < committed_pos ? said->said_durable_pos : committed_pos;
}

void check_words_created(unsigned node, uint32_t log_id)
{
    owed[node][log_id].replicated = owed[node][log_id].durable = 0;
}

void check_words_forgiven(uint32_t log_id)
{
    for (unsigned i = 0; i < SIM_HOSTS_MAX; i++)
        owed[i][log_id].replicated = 0;
}
