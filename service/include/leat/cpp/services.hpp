/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's class, its process and its test harness. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_SERVICES_HPP
#define LEAT_CPP_SERVICES_HPP

#include <cstdio>
#include <exception>
#include <functional>
#include <ios>
#include <mutex>
#include <new>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include "leat/cpp/common.hpp"
#include "leat/cpp/snapshots.hpp"

namespace leat
{

/** One input of a service, and the actions for it. It is valid until the handler returns. */
class Context
{
  public:
    /** Wraps an input of leat_server_next. Server and Harness do this for each handler. */
    Context(leat_server *server, const leat_input &input) : server_(server), input_(input)
    {
    }

    /** The service's only clock, since 1970. */
    std::uint64_t time_ns() const
    {
        return input_.time_ns;
    }
    /** The offset of the record in NAME.in. */
    std::uint64_t offset() const
    {
        return input_.offset;
    }
    /** The version of the logic that is in force. A new service has 1. */
    std::uint64_t version() const
    {
        return input_.version;
    }
    /** The caller's session, or 0 for a plain record or a timer. */
    std::uint64_t session() const
    {
        return input_.session;
    }
    /** The uid of the session, or of the program that asks a query. */
    std::uint32_t user() const
    {
        return input_.user;
    }
    /** The key of a plain record, if it has one. */
    std::optional<Bytes> key() const
    {
        return detail::key(input_.key, input_.key_length);
    }

    /** Answers a command, at most once. Without it, the caller gets an empty reply. */
    void reply(Bytes value)
    {
        act(LEAT_ACT_REPLY, value);
    }
    /** The caller gets leat::Rejected. Changes of the state, events and timers are not undone. */
    void reject(Bytes reason)
    {
        act(LEAT_ACT_REJECT, reason);
    }
    /** Publishes an event exactly once. The caller of `session` gets it too. */
    void emit(Bytes value, std::optional<Bytes> key = {}, std::uint64_t session = 0)
    {
        act(LEAT_ACT_EMIT, value, session, 0, key);
    }
    /** Sets or moves a timer, in log time. Returns whether it existed. */
    bool schedule(std::uint64_t timer, std::uint64_t deadline_ns)
    {
        return act(LEAT_ACT_SCHEDULE, {}, timer, deadline_ns);
    }
    /** Cancels a timer, and returns whether it existed. */
    bool cancel(std::uint64_t timer)
    {
        return act(LEAT_ACT_CANCEL, {}, timer);
    }
    /** Closes a session, and returns whether it was open. on_session_close() follows this input and
     * its reply. */
    bool close_session(std::uint64_t session)
    {
        return act(LEAT_ACT_CLOSE, {}, session);
    }

  private:
    bool act(std::uint32_t kind, Bytes value, std::uint64_t id = 0, std::uint64_t deadline_ns = 0,
             const std::optional<Bytes> &key = {})
    {
        const leat_action action = {kind,
                                    0,
                                    value.data(),
                                    value.size(),
                                    detail::key_pointer(key),
                                    key ? key->size() : 0,
                                    id,
                                    deadline_ns};
        const int rc = leat_server_act(server_, &action);
        if (rc == LEAT_ETOOBIG)
            throw Error(rc, "an event with its key is larger than 1 MiB less 256 bytes");
        return detail::check(rc) == 1;
    }

    leat_server *server_;
    const leat_input &input_;
};

/** The base of a service's class, which must be deterministic. An exception from a handler drops
 * that input's output, and stops the process. */
class Service
{
  public:
    /** The newest version of the logic that the class has. Hide it to raise it. */
    static constexpr std::uint64_t version = 1;

    virtual ~Service() = default;
    /** Handles a call, or a plain record of NAME.in. */
    virtual void apply(Bytes command, Context &context) = 0;
    /** Writes the whole state. The stream's numbers do not follow the global locale. */
    virtual void snapshot(std::ostream &file) const = 0;
    /** Reads a snapshot into a new object. */
    virtual void restore(std::istream &file) = 0;
    /** The timer has fired, and no longer exists. */
    virtual void on_timer(std::uint64_t /* timer */, Context &)
    {
    }
    /** A caller has connected as the context's session. */
    virtual void on_session_open(Bytes /* label */, Context &)
    {
    }
    /** The context's session has ended. */
    virtual void on_session_close(leat_close_reason, Context &)
    {
    }
    /** An operator has raised the context's version. */
    virtual void on_version(Context &)
    {
    }
};

/** A second base, for a class that answers queries. An exception fails that query alone. */
class Queries
{
  public:
    virtual ~Queries() = default;
    /** Returns the answer. It must not change the state. */
    virtual std::string query(Bytes request, const Context &context) const = 0;
};

/** A decoder throws it to reject a command with this text, which must be deterministic. */
struct InvalidCommand : std::runtime_error {
    using std::runtime_error::runtime_error;
};

namespace detail
{

/* The text of the exception that is being handled. */
inline const char *current_failure() noexcept
{
    try {
        throw;
    } catch (const std::exception &error) {
        return error.what() ? error.what() : "";
    } catch (...) {
        return "the handler has thrown something that is no std::exception";
    }
}

/* Logs the exception that is being handled. Callers can cause any number of these (BD22). */
inline void log_failure(const std::string &what)
{
    constexpr std::uint64_t per_minute = 10;
    static std::mutex mutex;
    static std::chrono::steady_clock::time_point minute_end;
    static std::uint64_t count;
    const std::lock_guard<std::mutex> lock(mutex);
    if (const auto now = std::chrono::steady_clock::now(); now >= minute_end) {
        minute_end = now + std::chrono::minutes(1);
        count = 0;
    }
    if (++count > per_minute)
        return;
    std::string text(Bytes(current_failure()).substr(0, 500));
    std::replace_if(text.begin(), text.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
    (void)std::fprintf(stderr, "leat: %s%s: %s\n", what.c_str(),
                       count == per_minute ? " (no more are logged in this minute)" : "",
                       text.c_str());
}

/* Whether another process might have decoded the command. A parser may have wrapped such an
 * exception (BD21). */
inline bool depends_on_process(const std::exception_ptr &error)
{
    try {
        if (error)
            std::rethrow_exception(error);
    } catch (const std::bad_alloc &) {
        return true;
    } catch (const std::system_error &system) {
        return system.code().category() != std::iostream_category();
    } catch (const std::nested_exception &wrapper) {
        return depends_on_process(wrapper.nested_ptr());
    } catch (...) {
        return false;
    }
    return false;
}

} // namespace detail

/** A service that applies a command in two steps, so that no mistake in the first can stop its
 * processes. The function `decode(Bytes command, std::uint64_t version)` parses and validates it,
 * for the version in force. An exception there rejects this command alone. Its caller gets the text
 * of an InvalidCommand, and a fixed text for any other. std::bad_alloc and std::system_error depend
 * on the process, and stop it instead. */
template <auto decode> class DecodingService : public Service
{
  public:
    /** What `decode` returns. */
    using Decoded = std::invoke_result_t<decltype(decode), Bytes, std::uint64_t>;

    /** Handles a decoded command. An exception stops the process. */
    virtual void execute(Decoded command, Context &context) = 0;
    /** Calls `decode`, and then execute() or Context::reject(). */
    void apply(Bytes command, Context &context) final
    {
        std::optional<Decoded> decoded;
        try {
            decoded.emplace(decode(command, context.version()));
        } catch (const InvalidCommand &error) {
            if (detail::depends_on_process(std::current_exception()))
                throw;
            return context.reject(error.what());
        } catch (...) {
            if (detail::depends_on_process(std::current_exception()))
                throw;
            detail::log_failure("the command at offset " + std::to_string(context.offset()) +
                                " is malformed");
            return context.reject("the command is malformed");
        }
        execute(std::move(*decoded), context);
    }
};

namespace detail
{

/* Gives each input to its instance of the class. */
template <class Class> class Machine
{
  public:
    using Factory = std::function<std::unique_ptr<Class>()>;

    static std::unique_ptr<Class> construct()
    {
        return std::make_unique<Class>();
    }

    Machine(const std::string &socket, const std::string &name, std::uint32_t flags, Duration spin,
            Factory factory)
        : factory_(std::move(factory))
    {
        static_assert(std::is_base_of_v<Service, Class>, "the class must be a leat::Service");
        Explanation why{};
        leat_server *server = nullptr;
        flags |= LEAT_SERVER_MARKS_SNAPSHOTS;
        if (std::is_base_of_v<Queries, Class>)
            flags |= LEAT_SERVER_QUERIES;
        const leat_server_options options = {sizeof(options), flags,          or_null(socket),
                                             name.c_str(),    Class::version, ns(spin),
                                             why.data(),      why.size()};
        check(leat_server_open(&options, &server), why.data());
        server_.reset(server);
    }
    /* As leat_server_next, but only LEAT_EEND is returned as an error. */
    int step(std::uint64_t timeout_ns, leat_input &input)
    {
        int rc = leat_server_next(get(), timeout_ns, &input);
        if (rc < 0 && rc != LEAT_EEND)
            throw Error(rc, bytes(input.data, input.length));
        try {
            if (rc == 1)
                give(input, instances_.at(input.instance));
        } catch (...) {
            fail(current_failure());
            if (input.kind == LEAT_INPUT_QUERY)
                log_failure("a query of uid " + std::to_string(input.user) + " failed");
        }
        return rc;
    }
    const Class &instance() const
    {
        return *instances_[0];
    }
    leat_server *get() const
    {
        return server_.get();
    }

  private:
    void fail(Bytes why)
    {
        const leat_action action = {LEAT_ACT_FAIL, 0, why.data(), why.size(), nullptr, 0, 0, 0};
        (void)leat_server_act(get(), &action);
    }
    Class &renew(std::unique_ptr<Class> &instance)
    {
        instance.reset();
        instance = factory_();
        return *instance;
    }
    void restore(std::unique_ptr<Class> &instance, const char *path, bool is_marked)
    {
        const std::locale global;
        if (is_marked && has_plain_numbers(global))
            return read_snapshot(renew(instance), path, plain_locale(), false);
        try {
            if (is_marked)
                return read_snapshot(renew(instance), path, plain_locale(), true);
        } catch (const std::exception &) { /* NOLINT(bugprone-empty-catch) */
            /* The class may have formatted numbers itself, in the global locale. */
        }
        read_snapshot(renew(instance), path, global, true);
    }
    void give(const leat_input &input, std::unique_ptr<Class> &instance)
    {
        const Bytes data = bytes(input.data, input.length);
        Context context(get(), input);
        Service *service = instance.get();
        switch (input.kind) {
        case LEAT_INPUT_COMMAND:
            return service->apply(data, context);
        case LEAT_INPUT_TIMER:
            return service->on_timer(input.id, context);
        case LEAT_INPUT_SESSION_OPEN:
            return service->on_session_open(data, context);
        case LEAT_INPUT_SESSION_CLOSE:
            return service->on_session_close(static_cast<leat_close_reason>(input.code), context);
        case LEAT_INPUT_VERSION:
            return service->on_version(context);
        case LEAT_INPUT_SNAPSHOT:
            return write_snapshot(*instance, data.data());
        case LEAT_INPUT_RESTORE:
            if (input.code < 0)
                return (void)renew(instance);
            /* It is a path with a zero. */
            /* NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage) */
            return restore(instance, data.data(), input.id == 1);
        case LEAT_INPUT_QUERY:
            if constexpr (std::is_base_of_v<Queries, Class>)
                context.reply(static_cast<const Queries &>(*instance).query(data, context));
            return;
        default:
            return;
        }
    }

    Factory factory_;
    std::array<std::unique_ptr<Class>, 2> instances_;
    std::unique_ptr<leat_server, Closer<leat_server_close>> server_;
};

} // namespace detail

/** The options of a Server. */
struct ServerOptions {
    std::string socket; /**< empty: as for a Client */
    Duration spin{};    /**< busy-wait for this long before sleeping */
};

/** One process of the service `name`. `factory` makes an object with the empty state. */
template <class Class> class Server
{
    using Machine = detail::Machine<Class>;

  public:
    /** Joins the service. See leat_server_open. */
    explicit Server(const std::string &name, const ServerOptions &options = {},
                    typename Machine::Factory factory = Machine::construct)
        : machine_(options.socket, name, 0, options.spin, std::move(factory))
    {
    }
    /** Serves until stop(). It throws if the process cannot go on. */
    void run()
    {
        run([](leat_server_role) {});
    }
    /** The same, and it tells `on_role` each new role of this process. */
    template <class OnRole> void run(OnRole &&on_role)
    {
        for (leat_input input{}; machine_.step(UINT64_MAX, input) != LEAT_EEND;) {
            if (input.kind == LEAT_INPUT_ROLE)
                on_role(static_cast<leat_server_role>(input.code));
        }
    }
    /** Makes run() return. Any thread or a signal handler may call it. */
    void stop() noexcept
    {
        (void)leat_server_ask(get(), LEAT_ASK_STOP, 0, 0);
    }
    /** The handle for the C functions. This object still owns it. */
    leat_server *get() const
    {
        return machine_.get();
    }

  private:
    Machine machine_;
};

/** What a service under test has emitted. */
struct Event {
    std::string value;
    std::optional<std::string> key;
    std::uint64_t session;
};

/** Runs two instances without a cluster, and restores the second from its snapshot after each
 * record. A method throws LEAT_EDIFFERS if their outputs differ, or if a query changes the state.
 */
template <class Class> class Harness
{
    using Machine = detail::Machine<Class>;

  public:
    /** `factory` makes an object with the empty state. */
    explicit Harness(typename Machine::Factory factory = Machine::construct)
        : machine_({}, {}, LEAT_SERVER_TEST, {}, std::move(factory))
    {
        settle();
    }
    /** Returns the reply. With the session 0, the command is a plain record. */
    std::string call(Bytes command, std::uint64_t session = 0)
    {
        return feed(LEAT_INPUT_COMMAND, command, session);
    }
    /** Returns the answer for the uid `user`, or throws Rejected. */
    std::string query(Bytes request, std::uint32_t user = 0)
    {
        return feed(LEAT_INPUT_QUERY, request, 0, user);
    }
    /** Opens a session for the uid `user`, and returns it. */
    std::uint64_t open_session(Bytes label = {}, std::uint32_t user = 0)
    {
        feed(LEAT_INPUT_SESSION_OPEN, label, ++sessions_, user);
        return sessions_;
    }
    /** Ends a session. Those of a test do not expire by themselves. */
    void close_session(std::uint64_t session, leat_close_reason reason = LEAT_CLOSED_BY_CALLER)
    {
        feed(LEAT_INPUT_SESSION_CLOSE, {}, session, 0, reason);
    }
    /** Moves the clock, which starts at 0, and fires each timer at its deadline. */
    void advance(Duration span)
    {
        time_ns_ += detail::ns(span);
        feed(LEAT_INPUT_TIMER, {}, 0);
    }
    /** As `leat service upgrade`. */
    void upgrade(std::uint64_t version)
    {
        feed(LEAT_INPUT_VERSION, {}, 0, 0, 0, version);
    }
    /** All events so far. */
    const std::vector<Event> &events() const &
    {
        return events_;
    }
    /** A temporary harness gives a copy. */
    std::vector<Event> events() const &&
    {
        return events_;
    }
    /** The first instance, whose state a test may inspect. */
    const Class &service() const
    {
        return machine_.instance();
    }

  private:
    std::string feed(std::uint32_t kind, Bytes data, std::uint64_t session, std::uint32_t user = 0,
                     std::int32_t code = 0, std::uint64_t version = 0)
    {
        const leat_input input = {kind,     code,    data.data(), data.size(), nullptr, 0,    0,
                                  time_ns_, version, session,     0,           0,       user, 0};
        detail::check(leat_server_feed(machine_.get(), &input));
        return settle();
    }
    std::string settle()
    {
        std::string reply;
        int error = LEAT_OK;
        for (leat_input input{}; machine_.step(0, input) == 1;) {
            const Bytes data = detail::bytes(input.data, input.length);
            const std::optional<std::string> key(detail::key(input.key, input.key_length));
            if (input.kind == LEAT_INPUT_EVENT)
                events_.push_back({std::string(data), key, input.session});
            if (input.kind == LEAT_INPUT_REPLY) {
                reply = data;
                error = input.code;
            }
        }
        detail::check_reply(error, false, reply);
        return reply;
    }

    Machine machine_;
    std::vector<Event> events_;
    std::uint64_t sessions_ = 0, time_ns_ = 0;
};

} // namespace leat

#endif
