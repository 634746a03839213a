/* SPDX-License-Identifier: Apache-2.0
 *
 * Sealed datagrams and handshakes between two nodes, with real TLS (seal_rig.h).
 */
#include <sys/prctl.h>

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "../unit_test.h"
#include "seal_rig.h"

#define EPOCH_BITS   4u
#define HEADER_BYTES ((int)sizeof(struct leat_sealed_header))
#define TEXT         "a record that nobody else may read"

static int setup(void **state)
{
    (void)state;
    rig_open(EPOCH_BITS);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_close();
    return 0;
}

static struct rig_datagram sealed(unsigned from)
{
    struct rig_datagram datagram;
    assert_true(rig_seal(from, TEXT, sizeof(TEXT), NULL, &datagram));
    return datagram;
}

static struct leat_sealed_header *header_of(struct rig_datagram *datagram)
{
    return (void *)datagram->bytes;
}

static uint64_t drops(unsigned node, enum leat_wire_drop drop)
{
    return rig.nodes[node].env.drops[drop];
}

/* One round in which a datagram in each direction must arrive. */
static void talk(void)
{
    rig_step();
    for (unsigned from = 0; from < 2; from++) {
        struct rig_datagram datagram = sealed(from);
        assert_true(rig_deliver(&datagram));
    }
    rig_deliver_all();
}

/* Follows docs/internals/format.md, and uses nothing of the product's but the secret. */
static void assert_openssl_opens(struct rig_datagram *datagram, const uint8_t *secret,
                                 const uint8_t *payload, uint32_t payload_bytes)
{
    uint8_t info[17] = "leat key";
    uint8_t key[32];
    uint8_t nonce[12] = {0};
    uint8_t plain[RIG_DATAGRAM_BYTES];
    uint64_t counter = header_of(datagram)->counter;
    uint64_t epoch = counter >> EPOCH_BITS;
    int text_bytes = (int)datagram->length_bytes - HEADER_BYTES - 16;
    int length = 0;
    memcpy(info + 8, &epoch, sizeof(epoch));
    info[16] = 1; /* the first block of HKDF-Expand */
    assert_non_null(HMAC(EVP_sha256(), secret, 32, info, sizeof(info), key, NULL));
    memcpy(nonce, &counter, sizeof(counter));
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    assert_true(EVP_DecryptInit_ex(context, EVP_aes_256_gcm(), NULL, key, nonce));
    assert_true(EVP_DecryptUpdate(context, NULL, &length, datagram->bytes, HEADER_BYTES));
    assert_true(
        EVP_DecryptUpdate(context, plain, &length, datagram->bytes + HEADER_BYTES, text_bytes));
    assert_true(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, 16,
                                    datagram->bytes + HEADER_BYTES + text_bytes));
    assert_int_equal(EVP_DecryptFinal_ex(context, plain + length, &length), 1);
    EVP_CIPHER_CTX_free(context);
    assert_memory_equal(plain + sizeof(struct leat_wire_header), payload, payload_bytes);
}

static void a_second_library_opens_every_length_and_epoch(void **state)
{
    (void)state;
    uint8_t payload[RIG_DATAGRAM_BYTES] = TEXT;
    for (size_t i = sizeof(TEXT); i < sizeof(payload); i++)
        payload[i] = (uint8_t)(i % 251);
    struct rig_datagram datagram = {.length_bytes = 0};
    rig_connect();
    uint32_t most = path_datagram_bytes(rig.nodes[0].peers, 0) - sizeof(struct leat_wire_header);
    for (uint32_t bytes = sizeof(TEXT); bytes <= most; bytes++) {
        struct keyring_session *session = rig.nodes[0].env.keyring->peers[0].sending;
        assert_true(rig_seal(0, payload, bytes, NULL, &datagram));
        assert_null(memmem(datagram.bytes, datagram.length_bytes, TEXT, 8));
        assert_openssl_opens(&datagram, keyring_channel(session, 0, 0, KEYRING_SENDS)->secret,
                             payload, bytes);
        assert_true(rig_deliver(&datagram));
        talk();
    }
    assert_int_equal(datagram.length_bytes, RIG_DATAGRAM_BYTES);
}

static void se1_a_restart_and_the_other_direction_use_other_keys(void **state)
{
    (void)state;
    rig_connect();
    struct rig_datagram first = sealed(0);
    struct rig_datagram reflected = first;
    reflected.to = 0;
    assert_false(rig_deliver(&reflected));
    header_of(&reflected)->from_node = 2;
    assert_false(rig_deliver(&reflected));
    struct keyring_channel *channels = rig.nodes[0].env.keyring->peers[0].sending->channels;
    assert_memory_not_equal(channels[0].secret, channels[1].secret, LEAT_AEAD_SECRET_BYTES);
    rig_restart(0);
    rig_connect();
    struct rig_datagram second = sealed(0);
    assert_int_equal(header_of(&second)->counter, header_of(&first)->counter);
    assert_memory_not_equal(first.bytes + HEADER_BYTES, second.bytes + HEADER_BYTES, 16);
    assert_true(rig_deliver(&second));
}

static void se2_the_same_message_gets_a_new_counter(void **state)
{
    (void)state;
    rig_connect();
    struct rig_datagram first = sealed(0);
    struct rig_datagram again = sealed(0);
    assert_int_equal(header_of(&again)->counter, header_of(&first)->counter + 1);
    assert_true(rig_deliver(&again));
    assert_true(rig_deliver(&first));
    assert_false(rig_deliver(&first));
    assert_int_equal(drops(1, LEAT_WIRE_DROP_REPLAYED), 1);
}

static void se3_no_changed_bit_or_length_is_taken_or_leaves_a_trace(void **state)
{
    (void)state;
    rig_connect();
    struct rig_datagram real = sealed(0);
    struct rig_datagram next = sealed(0);
    for (uint32_t bit = 0; bit < 8 * real.length_bytes; bit++) {
        struct rig_datagram changed = real;
        changed.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(rig_deliver(&changed));
    }
    for (uint32_t bytes = 0; bytes < real.length_bytes; bytes++) {
        struct rig_datagram truncated = real;
        truncated.length_bytes = bytes;
        assert_false(rig_deliver(&truncated));
    }
    assert_int_equal(drops(1, LEAT_WIRE_DROP_TAG) + drops(1, LEAT_WIRE_DROP_SESSION) +
                         drops(1, LEAT_WIRE_DROP_MAGIC),
                     9 * real.length_bytes);
    assert_true(rig_deliver(&real));
    assert_true(rig_deliver(&next));
}

static void se3_a_node_cannot_speak_for_another(void **state)
{
    (void)state;
    const struct leat_wire_header lies[] = {{.from_node = 3}, {.from_node = 1, .worker = 1}};
    const struct leat_wire_header truth = {.from_node = 1};
    struct rig_datagram datagram;
    rig_connect();
    for (unsigned i = 0; i < 4; i++) {
        if (i >= 2) /* as the second message of a datagram */
            assert_int_equal(seal_stage(rig.nodes[0].peers, 0, 0, &truth, NULL), LEAT_OK);
        assert_true(rig_seal(0, TEXT, sizeof(TEXT), &lies[i % 2], &datagram));
        assert_false(rig_deliver(&datagram));
    }
    assert_int_equal(drops(1, LEAT_WIRE_DROP_FROM), 4);
}

static void se4_a_key_is_never_used_beyond_its_epoch(void **state)
{
    (void)state;
    struct rig_datagram datagram;
    unsigned count = 0;
    rig_connect();
    while (count < 1000 && rig_seal(0, TEXT, sizeof(TEXT), NULL, &datagram)) {
        assert_true(rig_deliver(&datagram));
        count++;
    }
    assert_int_equal(count, (2u << EPOCH_BITS) - 1); /* the thread has derived two keys */
    talk();
}

static void se4_rotations_lose_no_datagram(void **state)
{
    (void)state;
    rig_connect();
    struct rig_datagram old = sealed(0);
    for (unsigned round = 0; round < 2000; round++)
        talk();
    assert_in_range(rig_counter(0, KEYRING_handshakes), 10, 12); /* 20 s, and one in 2 s */
    assert_false(rig_deliver(&old));
}

static void se5_cleartext_is_neither_sent_nor_taken(void **state)
{
    (void)state;
    const struct leat_wire_header header = {.magic = LEAT_WIRE_MAGIC, .from_node = 1};
    struct rig_datagram datagram = {.to = 1, .length_bytes = sizeof(header)};
    memcpy(datagram.bytes, &header, sizeof(header));
    assert_false(rig_deliver(&datagram));
    assert_int_equal(drops(1, LEAT_WIRE_DROP_CLEARTEXT), 1);
    assert_false(rig_seal(0, TEXT, sizeof(TEXT), NULL, &datagram));
}

static void a_revocation_ends_the_session(void **state)
{
    (void)state;
    rig_connect();
    rig.nodes[1].peers->directory.nodes[0] = (struct leat_node_row){.node_id = 1, .serial_min = 10};
    talk();
    struct rig_datagram datagram = sealed(0);
    rig.nodes[1].peers->directory.nodes[0].serial_min = 11;
    rig_step();
    assert_false(rig_deliver(&datagram));
    for (unsigned round = 0; round < 200; round++) {
        rig_step();
        rig_deliver_all();
        assert_null(rig.nodes[1].env.keyring->peers[0].sending);
    }
    assert_true(rig_counter(1, KEYRING_refused_revoked) > 0);
    assert_true(rig_counter(0, KEYRING_rejected_by_peer) > 0);
}

static void a_removal_does_not_undo_a_revocation(void **state)
{
    (void)state;
    rig.nodes[1].peers->directory.nodes[0] = (struct leat_node_row){.node_id = 1, .serial_min = 11};
    rig_step();
    rig.nodes[1].peers->directory.nodes[0] = (struct leat_node_row){.node_id = 0};
    for (unsigned round = 0; round < 100; round++) {
        rig_step();
        rig_deliver_all();
        assert_null(rig.nodes[1].env.keyring->peers[0].sending);
    }
    assert_true(rig_counter(1, KEYRING_refused_revoked) > 0);
}

static const char flow[LEAT_PORT_FLOW_BYTES] = "FLOW and its counts";

/* From the first node to the second. */
static struct rig_datagram flow_sealed(void)
{
    const struct leat_flow_guard guard = seal_flow_guard(rig.nodes[0].peers);
    struct rig_datagram datagram = {.to = 1};
    datagram.length_bytes = guard.seal(guard.context, 0, 0, flow, datagram.bytes);
    return datagram;
}

static const void *flow_opened(const struct rig_datagram *datagram, unsigned worker)
{
    const struct leat_flow_guard guard = seal_flow_guard(rig.nodes[datagram->to].peers);
    static struct rig_datagram copy; /* it is decrypted in place */
    copy = *datagram;
    const struct leat_packet packet = {.data = copy.bytes, .length_bytes = datagram->length_bytes};
    return guard.open(guard.context, &packet, worker);
}

static void flow_control_is_sealed(void **state)
{
    (void)state;
    rig_connect();
    struct rig_datagram real = flow_sealed();
    struct rig_datagram next = sealed(0);
    assert_int_equal(real.length_bytes, LEAT_SEALED_FLOW_BYTES);
    assert_int_equal(header_of(&next)->counter, header_of(&real)->counter + 1);
    for (uint32_t bit = 0; bit < 8 * real.length_bytes; bit++) {
        struct rig_datagram changed = real;
        changed.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_null(flow_opened(&changed, 0));
    }
    assert_null(flow_opened(&real, 1));
    assert_memory_equal(flow_opened(&real, 0), flow, sizeof(flow));
    assert_null(flow_opened(&real, 0));
    assert_int_equal(drops(1, LEAT_WIRE_DROP_REPLAYED), 1);

    uint64_t forged = drops(1, LEAT_WIRE_DROP_TAG);
    real = flow_sealed();
    assert_false(rig_deliver(&real)); /* as by a DPDK port */
    assert_int_equal(drops(1, LEAT_WIRE_DROP_TAG), forged);
}

static void flow_control_is_cleartext_only_before_a_migration(void **state)
{
    (void)state;
    assert_int_equal(flow_sealed().length_bytes, 0);
    rig.nodes[0].env.keyring->required = false;
    struct rig_datagram clear = flow_sealed();
    assert_null(flow_opened(&clear, 0));
    rig.nodes[1].env.keyring->required = false;
    assert_memory_equal(flow_opened(&clear, 0), flow, sizeof(flow));
    rig.nodes[1].peers->sealer->peers[0] = (struct seal_peer){.node_id = 1, .hears_sealed = true};
    assert_null(flow_opened(&clear, 0));
    assert_int_equal(drops(1, LEAT_WIRE_DROP_CLEARTEXT), 2);
}

static void a_full_link_does_not_prevent_a_handshake(void **state)
{
    (void)state;
    rig.is_full = true;
    rig_connect();
    talk();
}

static void a_process_with_a_ca_key_writes_no_core_dump(void **state)
{
    (void)state;
    assert_int_equal(prctl(PR_GET_DUMPABLE), 0); /* the rig has issued certificates */
}

/* Handshake datagrams for `to` in its peer's name. The answers go to the real peer. */
static void flood(unsigned to, uint64_t echo)
{
    static uint64_t attempt = 1;
    for (unsigned i = 0; i < 100; i++) {
        struct rig_datagram datagram = {.to = to};
        struct leat_handshake *handshake = (void *)datagram.bytes;
        attempt++;
        handshake->header = (struct leat_handshake_header){.from_node = 2 - to,
                                                           .to_node = to + 1,
                                                           .flight = (uint8_t)(1 + attempt % 4),
                                                           .worker_count = 1,
                                                           .token = attempt,
                                                           .echo = echo,
                                                           .attempt = attempt,
                                                           .flight_bytes = 200};
        datagram.length_bytes = leat_handshake_finish(handshake);
        assert_false(rig_deliver(&datagram));
    }
}

static void a_flood_does_not_starve_a_handshake(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 10; round++) {
        rig_step();
        flood(0, 7);
        flood(1, 7);
        rig_deliver_all();
    }
    talk();
    assert_int_equal(rig_counter(0, KEYRING_refused_malformed), 0); /* none reached TLS */
    assert_true(drops(0, LEAT_WIRE_DROP_HANDSHAKE) >= 999);
}

static void a_flood_with_the_token_does_not_end_a_session(void **state)
{
    (void)state;
    rig_connect();
    for (unsigned round = 0; round < 500; round++) {
        flood(1, rig.nodes[0].peers->sealer->peers[0].peer_token);
        talk();
    }
    assert_in_range(rig_counter(1, KEYRING_refused_malformed), 1, 250);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_second_library_opens_every_length_and_epoch),
        TEST(se1_a_restart_and_the_other_direction_use_other_keys),
        TEST(se2_the_same_message_gets_a_new_counter),
        TEST(se3_no_changed_bit_or_length_is_taken_or_leaves_a_trace),
        TEST(se3_a_node_cannot_speak_for_another),
        TEST(se4_a_key_is_never_used_beyond_its_epoch),
        TEST(se4_rotations_lose_no_datagram),
        TEST(se5_cleartext_is_neither_sent_nor_taken),
        TEST(a_revocation_ends_the_session),
        TEST(a_removal_does_not_undo_a_revocation),
        TEST(flow_control_is_sealed),
        TEST(flow_control_is_cleartext_only_before_a_migration),
        TEST(a_full_link_does_not_prevent_a_handshake),
        TEST(a_process_with_a_ca_key_writes_no_core_dump),
        TEST(a_flood_does_not_starve_a_handshake),
        TEST(a_flood_with_the_token_does_not_end_a_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
