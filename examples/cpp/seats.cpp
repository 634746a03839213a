/* SPDX-License-Identifier: Apache-2.0
 *
 * A replicated service that gives each seat to one person, and its caller.
 *
 *   cmake -B build && cmake --build build
 *   leat service create seats
 *   build/seats serve &         # on each node
 *   build/seats book 14C ann
 *   build/seats who 14C
 *
 * $LEAT_SOCKET selects the node. With $SEATS_GATEWAYS, the caller goes through leat-grpc instead.
 */
#include <cstdlib>
#include <iostream>
#include <leat/leat.hpp>
#include <map>
#include <sstream>

struct Booking {
    std::string seat, name;
};

/* A command is a seat and a name, such as "14C ann". Any exception here only rejects it. The
 * lengths matter too, because emit() throws if an event is too large. */
static Booking decode(leat::Bytes command, std::uint64_t /* version */)
{
    std::istringstream words{std::string(command)};
    Booking booking;
    words.imbue(std::locale::classic());
    if (!(words >> booking.seat >> booking.name) ||
        booking.seat.size() + booking.name.size() > 1000)
        throw leat::InvalidCommand("expected a seat and a name, of at most 1000 bytes together");
    return booking;
}

class Seats : public leat::DecodingService<decode>, public leat::Queries
{
  public:
    void execute(Booking booking, leat::Context &context) override
    {
        const auto &[seat, name] = booking;
        if (!holders_.emplace(seat, name).second)
            return context.reject(seat + " is taken");
        context.emit(name, seat);
        context.reply(seat + " is yours");
    }

    std::string query(leat::Bytes seat, const leat::Context &) const override
    {
        auto found = holders_.find(seat);
        return found != holders_.end() ? found->second : "nobody";
    }

    void snapshot(std::ostream &file) const override
    {
        for (const auto &[seat, name] : holders_)
            file << seat << ' ' << name << '\n';
    }

    void restore(std::istream &file) override
    {
        for (std::string seat, name; file >> seat >> name;)
            holders_[seat] = name;
    }

  private:
    std::map<std::string, std::string, std::less<>> holders_;
};

static int run(const std::vector<std::string> &words)
{
    leat::CallerOptions options;
    if (const char *gateways = std::getenv("SEATS_GATEWAYS"))
        options.gateways = gateways;
    if (words.size() == 1 && words[0] == "serve") {
        leat::Server<Seats>("seats").run();
    } else if (words.size() == 3 && words[0] == "book") {
        leat::Caller caller("seats", options);
        std::cout << caller.call(words[1] + " " + words[2]) << '\n';
    } else if (words.size() == 2 && words[0] == "who") {
        options.flags = LEAT_CALLER_QUERIES_ONLY;
        leat::Caller caller("seats", options);
        std::cout << caller.query(words[1]) << '\n';
    } else {
        std::cerr << "usage: seats serve | book SEAT NAME | who SEAT\n";
        return 2;
    }
    return 0;
}

int main(int argc, char **argv)
{
    try {
        return run({argv + 1, argv + argc});
    } catch (const leat::OutcomeUnknown &error) {
        std::cerr << "seats: the seat may be booked, so ask who has it: " << error.what() << '\n';
    } catch (const std::exception &error) {
        std::cerr << "seats: " << error.what() << '\n';
    }
    return 1;
}
