/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks leat/leat.hpp, for test_cpp.py. Usage: cpp_checks harness | logs LOG | calls SERVICE |
 * bookmarks LOG. cpp_numbers.cpp checks the snapshots' numbers.
 */
#include <atomic>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <leat/leat.hpp>
#include <map>
#include <set>
#include <thread>

using namespace std::chrono_literals;

#define CHECK(condition) check(condition, __LINE__)
#define THROWS(Type, error, statement)                                                             \
    try {                                                                                          \
        statement;                                                                                 \
        CHECK(false);                                                                              \
    } catch (const leat::Type &thrown) {                                                           \
        CHECK(thrown.code() == (error));                                                           \
    }

static void check(bool holds, int line)
{
    if (!holds)
        throw std::logic_error("the check in line " + std::to_string(line) + " has failed");
}

enum class Flaw { none, forgets, changes_in_query };

class Counter : public leat::Service, public leat::Queries
{
  public:
    static constexpr std::uint64_t version = 2;

    explicit Counter(Flaw flaw = Flaw::none) : flaw_(flaw)
    {
    }
    void apply(leat::Bytes command, leat::Context &context) override
    {
        if (command == "throw")
            throw std::runtime_error("as asked");
        if (command == "no")
            return context.reject("refused");
        if (command == "later")
            context.schedule(7, context.time_ns() + 1000);
        if (command == "leave")
            context.close_session(context.session());
        context.emit(command, leat::Bytes{}, context.session());
        context.reply(std::to_string(++total_));
    }
    std::string query(leat::Bytes request, const leat::Context &context) const override
    {
        if (request == "throw")
            throw std::runtime_error("as asked");
        if (request == "throw a number")
            throw 7;
        total_ += flaw_ == Flaw::changes_in_query;
        return std::to_string(request == "user" ? context.user() : total_);
    }
    void on_timer(std::uint64_t timer, leat::Context &context) override
    {
        context.emit("timer " + std::to_string(timer));
    }
    void on_session_close(leat_close_reason reason, leat::Context &context) override
    {
        context.emit("closed " + std::to_string(reason));
    }
    void on_version(leat::Context &context) override
    {
        context.emit("version " + std::to_string(context.version()));
    }
    void snapshot(std::ostream &file) const override
    {
        file << (flaw_ == Flaw::forgets ? 0 : total_);
    }
    void restore(std::istream &file) override
    {
        file >> total_;
    }

  private:
    Flaw flaw_;
    mutable unsigned total_ = 0;
};

static leat::Harness<Counter> flawed(Flaw flaw)
{
    return leat::Harness<Counter>([flaw] { return std::make_unique<Counter>(flaw); });
}

static int decode_number(leat::Bytes command, std::uint64_t version)
{
    if (command == "invalid")
        throw leat::InvalidCommand("not in version " + std::to_string(version));
    if (command == "system")
        throw std::system_error(EMFILE, std::generic_category());
    if (command == "memory")
        throw std::bad_alloc();
    if (command == "seven")
        throw 7;
    try {
        return command == "wrapped" ? decode_number("memory", 1) : std::stoi(std::string(command));
    } catch (...) {
        std::throw_with_nested(std::runtime_error("no number"));
    }
}

struct Letters : leat::DecodingService<decode_number> {
    void execute(int number, leat::Context &context) override
    {
        context.reply(std::string("abc").substr(static_cast<std::size_t>(number)));
    }
    void snapshot(std::ostream &) const override
    {
    }
    void restore(std::istream &) override
    {
    }
};

static void decoding()
{
    for (const std::string command : {"", "99999999999", "seven", "invalid"}) {
        leat::Harness<Letters> test;
        std::string reason;
        try {
            test.call(command);
        } catch (const leat::Rejected &error) {
            reason = error.what();
        }
        CHECK(reason == (command == "invalid" ? "not in version 1" : "the command is malformed"));
        CHECK(test.call("1") == "bc");
    }
    for (const char *command : {"memory", "wrapped", "system", "4"}) {
        leat::Harness<Letters> test;
        THROWS(Error, LEAT_EREJECTED, test.call(command));
        THROWS(Error, LEAT_EINVAL, test.call("1"));
    }
}

static void harness()
{
    leat::Harness<Counter> test;
    std::uint64_t session = test.open_session("ann", 1000);
    CHECK(test.call("later", session) == "1");
    CHECK(test.events().back().key == "" && test.events().back().session == session);
    test.advance(1us);
    CHECK(test.events().back().value == "timer 7" && !test.events().back().key);
    THROWS(Rejected, LEAT_EREJECTED, test.call("no", session));
    THROWS(Rejected, LEAT_EREJECTED, test.query("throw"));
    THROWS(Rejected, LEAT_EREJECTED, test.query("throw a number"));
    CHECK(test.query("") == "1" && test.query("user", 1001) == "1001");
    test.upgrade(2);
    CHECK(test.events().back().value == "version 2");
    test.close_session(session, LEAT_CLOSED_EXPIRED);
    CHECK(test.events().back().value == "closed 1");
    THROWS(Error, LEAT_EREJECTED, test.call("throw"));
    const auto &events = std::move(*std::make_unique<decltype(test)>(std::move(test))).events();
    CHECK(events.back().value == "closed 1");

    auto forgetful = flawed(Flaw::forgets), changing = flawed(Flaw::changes_in_query);
    THROWS(Error, LEAT_EDIFFERS, forgetful.call("a"); forgetful.call("b"));
    THROWS(Error, LEAT_EDIFFERS, changing.query(""));
    decoding();

    leat::Harness<Counter> asked;
    for (int i = 0; i < 12; i++)
        THROWS(Rejected, LEAT_EREJECTED, asked.query("throw"));
}

/* The log begins with "first", and then an empty record with the key "key". */
static void temporary_readers(const leat::Log &log)
{
    auto record = log.read().next(120s);
    std::optional<leat::Record> named = log.read(LEAT_FROM_OFFSET, 1).next(120s);
    auto [text, key, offset, time_ns] = *log.read(LEAT_FROM_OFFSET, 1).next(120s);
    CHECK(record->value == "first" && !record->key && named->key == "key");
    CHECK(text.empty() && key == "key" && offset == 1 && time_ns > 0);

    /* These were right with the header of 0.5.0 too. */
    leat::Reader reader = log.read();
    CHECK((offset == 1 ? log.read().next(120s) : reader.next())->value.substr(1) == "irst");
    leat::Bytes view = std::move(reader).next(120s)->value;
    CHECK(view == "first" && log.read().next(120s)->key.value_or("none") == "none");
    CHECK(log.read().next(120s).value_or(leat::Record{"", {}, 7, 0}).offset == 0);
    /* NOLINTNEXTLINE(bugprone-use-after-move): nothing was moved */
    const auto &[next_text, next_key, next_offset, next_ns] = leat::Record(*reader.next(120s));
    CHECK(next_text.empty() && next_key == "key" && next_offset == 1 && next_ns == time_ns);
}

static void logs(const std::string &name)
{
    THROWS(Error, LEAT_ENOLOG, leat::Client().log("missing"));
    leat::Reader reader = leat::Client().log(name).read(); /* it outlives both */
    leat::Client client({}, 120s);
    leat::Log log = client.log(name);
    CHECK(!reader.next() && log.append("first") == 0 && log.append("", "key") == 1);
    temporary_readers(log);
    THROWS(Error, LEAT_ECONDITION, log.append_at(1, "late"));
    std::uint64_t offered = 0, ended = 0;
    while (ended < 10000) {
        while (offered < 10000 && log.offer(std::to_string(offered), offered))
            offered++;
        client.poll(
            [&](const leat_result &result) { CHECK(!result.error && result.user == ended++); }, 1s);
    }
    CHECK(log.offer("last"));
    client.flush();
    CHECK(log.tail() == 10003 && !reader.next(120s)->key && reader.next(120s)->key == "key");
    for (std::uint64_t i = 0; i < 10000; i++)
        CHECK(reader.next(120s)->value == std::to_string(i));
    reader = log.read(LEAT_FROM_OFFSET, 10002); /* which ends the first client */
    CHECK(reader.next(120s)->value == "last" && !reader.next(1ms));
}

/* The log is as logs() has left it. stdin has a file of `leat tail --bookmark` at offset 2, and
 * stdout gets the bookmark at offset 3. */
static void bookmarks(const std::string &name)
{
    const std::string file(std::istreambuf_iterator<char>(std::cin), {});
    leat::Log log = leat::Client({}, 120s).log(name);
    leat::Reader reader = log.read_at(file);
    CHECK(reader.next(120s)->offset == 2);
    const std::string saved = reader.bookmark();
    CHECK(saved.size() == 48 && log.read_at(saved).next(120s)->offset == 3);

    std::string other = saved, beyond(48, 0);
    other[offsetof(leat_bookmark, witness_crc)] ^= 1;
    beyond[2] = 1; /* the bare offset 65536 */
    for (const std::string &lost : {other, beyond}) {
        reader = log.read_at(lost);
        CHECK(reader.bookmark() == lost);
        try {
            reader.next(120s);
            CHECK(false);
        } catch (const leat::RolledBack &error) {
            CHECK(error.code() == LEAT_EROLLBACK && error.offset() == 0);
        }
        CHECK(reader.next(120s)->value == "first");
    }
    for (const std::string &wrong :
         {std::string(), saved + saved, std::string(48, 'x'), file.substr(0, file.size() - 2),
          file.substr(0, file.find('\n') + 1)})
        THROWS(Error, LEAT_EINVAL, log.read_at(wrong));
    THROWS(Error, LEAT_EINVAL, leat::Client().log("default").read_at(file));
    THROWS(Error, LEAT_EINVAL, log.with_level(LEAT_ACK_REPLICATED).read_at(saved));
    std::cout << saved;
}

static void call_and_query(const std::string &name)
{
    leat::CallerOptions options;
    options.flags = LEAT_CALLER_EVENTS;
    options.timeout = options.session_timeout = 120s;
    THROWS(Error, LEAT_ENOTFOUND, leat::Caller("missing"));
    leat::Caller caller(name, options);
    CHECK(caller.call("a") == "1");
    THROWS(Rejected, LEAT_EREJECTED, caller.call("no"));
    THROWS(Rejected, LEAT_EREJECTED, caller.call("too late", 1));
    std::uint64_t offered = 0, replies = 0, events = 0;
    auto take = [&](const leat::Reply &reply) {
        events += reply.kind == LEAT_REPLY_EVENT;
        CHECK(reply.kind != LEAT_REPLY_CALL || reply.value == std::to_string(++replies + 1));
    };
    for (; replies < 10000; caller.poll(take, 1s)) {
        while (offered < 10000 && caller.offer("b"))
            offered++;
    }
    CHECK(events == 10001);
    THROWS(Rejected, LEAT_EREJECTED, caller.query("throw"));
    CHECK(caller.query("") == "10001" && caller.call("leave") == "10002");
    THROWS(Error, LEAT_ENOSESSION, for (;;) caller.poll(take, 1s));

    auto reply = leat::Caller(name, options).call("c");
    auto answer = leat::Caller(name, options).query("").substr(1);
    CHECK(reply == "10003" && answer == "0003");
    caller = leat::Caller(name, options);
    /* NOLINTNEXTLINE(bugprone-dangling-handle): the caller keeps the bytes too */
    leat::Bytes view = std::move(caller).call("d");
    CHECK(view == "10004");
}

static long entries(const char *folder)
{
    return std::distance(std::filesystem::directory_iterator(folder), {});
}

static void many_sessions(const std::string &name)
{
    constexpr std::uint64_t count = 100;
    leat::CallerOptions options;
    options.flags = LEAT_CALLER_EVENTS;
    options.timeout = options.session_timeout = 120s;
    leat::Sessions sessions(name, options);
    std::vector<leat::Session> all = {sessions.open().first};
    const long threads = entries("/proc/self/task"), descriptors = entries("/proc/self/fd");
    std::set<std::uint64_t> ids;
    std::array<std::uint64_t, count> replies{}, events{};
    std::map<std::uint64_t, int> ends;
    auto take = [&](leat::Session session, const leat::Reply &reply) {
        if (reply.kind == LEAT_REPLY_OPENED)
            ids.insert(reply.number);
        else if (reply.kind == LEAT_REPLY_CLOSED)
            ends[session.context] = reply.error;
        else if (reply.kind == LEAT_REPLY_CALL)
            CHECK(reply.error == 0 && reply.number == ++replies.at(session.context));
        else if (reply.kind == LEAT_REPLY_EVENT && reply.value != "leave")
            CHECK(++events.at(session.context) &&
                  std::stoul(std::string(reply.value)) == session.context);
    };
    auto offer = [&](std::uint64_t index, const std::string &command) {
        while (!sessions.offer(all[index], command))
            sessions.poll(take, 1ms);
    };
    for (leat::SessionOptions one; all.size() < count; sessions.poll(take)) {
        one.context = all.size();
        if (auto session = sessions.start_open(one))
            all.push_back(*session);
    }
    sessions.pause(all[0]);
    for (std::uint64_t i = 0; i < count * 3; i++)
        offer(i % count, std::to_string(i % count) + std::string(i % count ? 0 : 300000, ' '));
    while (std::count(replies.begin() + 1, replies.end(), 3) < long{count} - 1)
        sessions.poll(take, 1s);
    CHECK(replies[0] < 3 && ids.size() == count - 1);
    CHECK(entries("/proc/self/task") == threads && entries("/proc/self/fd") == descriptors);
    sessions.resume(all[0]);
    sessions.close(all[1]);
    offer(2, "leave");
    while (replies[0] < 3 || ends.size() < 2)
        sessions.poll(take, 1s);
    CHECK(ends.at(1) == 0 && ends.at(2) == LEAT_ENOSESSION);
    CHECK(std::count(events.begin(), events.end(), 3) == long{count});
    THROWS(Error, LEAT_ENOSESSION, sessions.call(all[1], "1"));
    const std::string total(sessions.call(all[3], "3"));
    CHECK(sessions.query(all[3], "") == total);
}

static void sessions_get_direct_replies(const std::string &name)
{
    leat::CallerOptions options;
    options.flags = LEAT_CALLER_DIRECT;
    options.timeout = options.session_timeout = 120s;
    leat::Sessions sessions(name, options);
    const auto deadline = std::chrono::steady_clock::now() + 120s;
    for (leat::Session session : {sessions.open().first, sessions.open().first}) {
        for (std::uint64_t offset = 0; offset != UINT64_MAX;) {
            CHECK(std::chrono::steady_clock::now() < deadline && sessions.offer(session, "0"));
            auto take = [&](leat::Session, const leat::Reply &reply) {
                CHECK(reply.error == 0);
                offset = reply.offset;
            };
            while (sessions.poll(take, 1s) == 0)
                continue;
        }
    }
}

static void calls(const std::string &name)
{
    leat::Server<Counter> server(name);
    std::atomic<bool> is_serving = false;
    std::thread thread([&] {
        server.run([&](leat_server_role role) { is_serving = role != LEAT_SERVER_LOADING; });
    });
    while (!is_serving)
        std::this_thread::sleep_for(1ms);
    try {
        call_and_query(name);
        many_sessions(name);
        sessions_get_direct_replies(name);
    } catch (...) {
        server.stop();
        thread.join();
        throw;
    }
    server.stop();
    thread.join();
}

int main(int argc, char **argv)
{
    try {
        if (argc == 2)
            harness();
        else if (argc == 3 && argv[1] == std::string("bookmarks"))
            bookmarks(argv[2]);
        else if (argc == 3)
            (argv[1] == std::string("logs") ? logs : calls)(argv[2]);
        return argc == 2 || argc == 3 ? 0 : 2;
    } catch (const std::exception &error) {
        std::cerr << error.what() << '\n';
        return 1;
    }
}
