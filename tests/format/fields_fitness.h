/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the messages that measure links and route around bad ones, as in fields.h.
 */
#include "dataplane/wire_fitness.h"
#include "field.h"

static const struct field leat_wire_fitness_fields[] = {
    F(leat_wire_fitness, to_incarnation, "the receiver's"),
    F(leat_wire_fitness, sent_ns, "by the sender's clock"),
    F(leat_wire_fitness, flags,
      "1 DISK_FULL, 2 DISK_STUCK, 4 DISK_SLOW, 8 RELAPSED, 16 TESTING, 32 FRESH, 64 INCOMPLETE"),
    F(leat_wire_fitness, heartbeats, "sent directly on this link, replies included; it wraps"),
    F(leat_wire_fitness, train_bytes, "that the receiver shall send now; 0: none"),
    F(leat_wire_fitness, train_ns, "for 32 KiB on the sender's median link; 0: not known"),
    F(leat_wire_fitness, loss_ppm, "on the sender's median link"),
    F(leat_wire_fitness, write_us, "of the sender's recent writes; 0: not known"),
};

static const struct field leat_wire_route_fields[] = {
    F(leat_wire_route, node_id, "the link's other end"),
    F(leat_wire_route, inbound,
      "1 CUT, 2 SLOW, 4 LOSSY, 8 SMALL_MTU, 16 AVOID, 32 CONFIRMED, 64 NO_RELAY"),
    F(leat_wire_route, both, "likewise, for both directions"),
    F(leat_wire_route, cost, "of the sender's route to that node; 255: it offers none"),
    F(leat_wire_route, hops, "links of that route"),
};

static const struct field leat_wire_times_fields[] = {
    F(leat_wire_times, echo_ns, "the receiver's newest sent_ns, plus the time since it came; or 0"),
    F(leat_wire_times, least_us,
      "lower bound of this link's round trip, as the sender measures it"),
    F(leat_wire_times, most_us, "upper bound; 2^32 - 2: not known"),
    F(leat_wire_times, usual_us, "upper bound of every way that is not listed"),
    F(leat_wire_times, in_flight_bytes, "on all links of the sender"),
};

static const struct field leat_wire_way_fields[] = {
    F(leat_wire_way, route, "as above"),
    F(leat_wire_way, least_us, "lower bound of the route's round trip; 2^32 - 1: there is none"),
    F(leat_wire_way, most_us, "upper bound"),
    F(leat_wire_way, inbound, "1 LATE, 2 FLAPPING, 4 LIMITED, 8 SUSPECT"),
    F(leat_wire_way, both, "likewise, for both directions"),
    F(leat_wire_way, is_troubled, "1 if a link of the route has AVOID"),
    F(leat_wire_way, reserved, "zero"),
};

static const struct field leat_wire_train_fields[] = {
    F(leat_wire_train, asked_ns, "the request's sent_ns; 0: it stands for a relayed heartbeat"),
    F(leat_wire_train, sending_ns, "in the last message: the time that sending the others took"),
};

static const struct field leat_wire_relay_fields[] = {
    F(leat_wire_relay, to_node, "the receiver of the message within"),
    F(leat_wire_relay, to_worker, "likewise"),
    F(leat_wire_relay, hops, "links that it has crossed on arrival"),
    F(leat_wire_relay, reserved, "zero"),
};
