/* SPDX-License-Identifier: Apache-2.0 */
#include "replay.h"

#define WORDS (NODE_REPLAY_BITS / 64)

bool replay_take(struct node_replay *replay, uint64_t number)
{
    uint64_t word = number / 64, bit = 1ull << number % 64, newest_word = replay->newest / 64;
    if (number == 0 || word + WORDS <= newest_word)
        return false;
    if (number > replay->newest) {
        uint64_t words = word - newest_word < WORDS ? word - newest_word : WORDS;
        for (uint64_t i = 0; i < words; i++) /* these are of numbers that come now */
            replay->taken[(word - i) % WORDS] = 0;
        replay->newest = number;
    }
    if (replay->taken[word % WORDS] & bit)
        return false;
    replay->taken[word % WORDS] |= bit;
    return true;
}
