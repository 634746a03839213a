/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends and readers. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_LOGS_HPP
#define LEAT_CPP_LOGS_HPP

#include <cstring>
#include <tuple>
#include <utility>
#include <vector>

#include "leat/cpp/common.hpp"

namespace leat
{

/** A record that was read. Its bytes are valid until the reader's next call. */
struct Record {
    Bytes value;
    std::optional<Bytes> key;
    std::uint64_t offset, time_ns;
    std::shared_ptr<const void> owner = nullptr; /**< of the bytes, if they are a copy */

  private:
    /* A structured binding has four names, and omits the owner. */
    template <std::size_t index, class Any,
              class = std::enable_if_t<std::is_base_of_v<Record, std::decay_t<Any>>>>
    friend constexpr auto &&get(Any &&record)
    {
        return std::get<index>(std::forward_as_tuple(
            std::forward<Any>(record).value, std::forward<Any>(record).key,
            std::forward<Any>(record).offset, std::forward<Any>(record).time_ns));
    }
};

/** Follows one log, in order and without gaps. */
class Reader
{
  public:
    /** The next record, or none if the log has no more within the timeout. */
    std::optional<Record> next(Duration timeout = {}) &
    {
        leat_record record{};
        const void *key = nullptr;
        std::size_t key_length = 0;
        int rc = timeout.count() > 0 ? leat_reader_wait(get(), detail::ns(timeout), &record)
                                     : leat_reader_next(get(), &record);
        if (rc == LEAT_EAGAIN || rc == LEAT_EDEADLINE)
            return std::nullopt;
        if (rc == LEAT_EROLLBACK)
            throw RolledBack(offset());
        detail::check(rc);
        detail::check(leat_reader_key(get(), &key, &key_length));
        return Record{detail::bytes(record.data, record.length), detail::key(key, key_length),
                      record.offset, record.time_ns};
    }
    /** A temporary reader gives a copy of the record. */
    std::optional<Record> next(Duration timeout = {}) &&
    {
        const std::optional<Record> view = next(timeout);
        if (!view)
            return view;
        const auto bytes = std::make_shared<std::pair<std::string, std::optional<std::string>>>(
            view->value, view->key);
        copy_ = bytes;
        return Record{bytes->first, bytes->second, view->offset, view->time_ns, bytes};
    }
    /** The offset of the record that next() would give. */
    std::uint64_t offset() const
    {
        return leat_reader_offset(get());
    }
    /** The place behind all that next() has given, as 48 bytes for Log::read_at. The reader must be
     * durable. */
    std::string bookmark() const
    {
        leat_bookmark place{};
        int rc = leat_reader_bookmark(get(), &place);
        detail::check(rc, rc == LEAT_EINVAL   ? "only a durable reader has a bookmark"
                          : rc == LEAT_EAGAIN ? "the reader has not found its start yet: read first"
                                              : "");
        return std::string(detail::bytes(&place, sizeof(place)));
    }
    /** The handle for the C functions. This object still owns it. */
    leat_reader *get() const
    {
        return reader_.get();
    }

  private:
    friend class Log;
    Reader(const std::shared_ptr<detail::Connection> &connection, leat_reader *reader)
        : reader_(reader, Close{connection})
    {
    }
    struct Close {
        std::shared_ptr<detail::Connection> connection;
        void operator()(leat_reader *reader) const
        {
            leat_reader_close(reader);
        }
    };
    std::unique_ptr<leat_reader, Close> reader_;
    std::shared_ptr<const void> copy_; /* as in Caller */
};

/** A log, or one partition of a topic. Copies are cheap. */
class Log
{
  public:
    /** Waits until the record is acknowledged. Its offset is UINT64_MAX if that is not known. */
    std::uint64_t append(Bytes value, std::optional<Bytes> key = {})
    {
        const leat_message message = message_of(value, key);
        leat_result result{};
        detail::check_append(
            leat_message_append(client(), id_, &message, level_, connection_->timeout_ns, &result));
        return result.offset;
    }
    /** Appends only at this offset. Otherwise it throws LEAT_ECONDITION. */
    void append_at(std::uint64_t offset, Bytes value)
    {
        leat_result result{};
        detail::check_append(leat_append_if(client(), id_, offset, value.data(), value.size(),
                                            level_, connection_->timeout_ns, &result));
    }
    /** Starts an append, whose result Client::poll gives with `user`. False: poll and try again. */
    [[nodiscard]] bool offer(Bytes value, std::uint64_t user = 0, std::optional<Bytes> key = {})
    {
        const leat_message message = message_of(value, key);
        std::uint64_t timeout_ns = connection_->timeout_ns;
        int rc =
            key ? leat_message_start(client(), id_, &message, level_, timeout_ns, user, nullptr)
                : leat_append_start(client(), id_, value.data(), value.size(), level_, timeout_ns,
                                    user, nullptr);
        return rc != LEAT_EAGAIN && detail::check(rc) == LEAT_OK;
    }
    /** Opens a reader. `value` is an offset or a time, as `from` says. */
    Reader read(leat_from from = LEAT_FROM_START, std::uint64_t value = 0) const
    {
        leat_reader *reader = nullptr;
        detail::check(leat_reader_open(client(), id_, from, value, level_, &reader));
        return Reader(connection_, reader);
    }
    /** Opens a reader at a Reader::bookmark, or at the contents of a file of `leat tail
     * --bookmark`. It misses no record, or throws RolledBack. */
    Reader read_at(Bytes bookmark) const
    {
        if (level_ != LEAT_ACK_DURABLE)
            throw Error(LEAT_EINVAL, "only a durable reader has a bookmark");
        const std::string saved = detail::bookmark_bytes(bookmark, name_);
        leat_bookmark place{};
        leat_reader *reader = nullptr;
        int rc = LEAT_EINVAL;
        if (saved.size() == sizeof(place)) {
            std::memcpy(&place, saved.data(), sizeof(place));
            rc = leat_reader_open_at(client(), id_, &place, &reader);
        }
        if (rc == LEAT_EINVAL)
            throw Error(rc, "the bytes are not a bookmark of log " + name_ +
                                ": give what a reader of it has returned, or the contents of its "
                                "file of 'leat tail --bookmark'");
        detail::check(rc);
        return Reader(connection_, reader);
    }
    /** The next offset. It is above every append that was acknowledged before, at any node. */
    std::uint64_t tail() const
    {
        std::uint64_t offset = 0;
        detail::check(leat_tail(client(), id_, level_, nullptr, &offset));
        return offset;
    }
    /** The same log, for appends and reads at another level than LEAT_ACK_DURABLE. */
    Log with_level(leat_ack level) const
    {
        return Log(connection_, name_, id_, level);
    }
    /** The log's id, for the C functions. */
    std::uint32_t id() const
    {
        return id_;
    }

  private:
    friend class Client;
    Log(std::shared_ptr<detail::Connection> connection, std::string name, std::uint32_t id,
        leat_ack level)
        : connection_(std::move(connection)), name_(std::move(name)), id_(id), level_(level)
    {
    }
    static leat_message message_of(Bytes value, const std::optional<Bytes> &key)
    {
        return {detail::key_pointer(key), key ? key->size() : 0, value.data(), value.size(), {}, 0};
    }
    leat_client *client() const
    {
        return connection_->client;
    }

    std::shared_ptr<detail::Connection> connection_;
    std::string name_;
    std::uint32_t id_;
    leat_ack level_;
};

/** A connection to this host's node. It belongs to one thread at a time, with its logs and readers.
 * The last of them waits for the appends in flight, but only flush() reports their failures. */
class Client
{
  public:
    /** Connects to the node. An empty socket is $LEAT_SOCKET, or else the local cluster's. */
    explicit Client(const std::string &socket = {}, Duration timeout = std::chrono::seconds(10))
        : connection_(std::make_shared<detail::Connection>())
    {
        detail::Explanation why{};
        leat_options options{};
        connection_->socket = socket;
        connection_->timeout_ns = detail::ns(timeout);
        options.socket = detail::or_null(socket);
        options.explanation = why.data();
        options.explanation_bytes = why.size();
        detail::check(leat_attach(&options, &connection_->client), why.data());
    }
    /** Opens a log. The partition 2 of the topic "orders" is the log "orders.2". */
    Log log(const std::string &name) const
    {
        leat_log_entry entry{};
        const char *socket = detail::or_null(connection_->socket);
        int rc = leat_log_find(socket, name.c_str(), &entry);
        if (rc == LEAT_ENOLOG && leat_logs_sync(socket) == LEAT_OK) // this node may lag
            rc = leat_log_find(socket, name.c_str(), &entry);
        if (rc != LEAT_OK)
            throw Error(rc, name + ": " + leat_error_text(rc));
        return Log(connection_, name, entry.log, LEAT_ACK_DURABLE);
    }
    /** Gives the results of offered appends to `take`, and waits up to `timeout` for the first.
     * Returns how many there were. */
    template <class Take> int poll(Take &&take, Duration timeout = {})
    {
        int count = 0;
        for (; (taken_ < results_.size() || fetch(count == 0 ? timeout : Duration{})); count++)
            take(std::as_const(results_[taken_++]));
        return count;
    }
    /** Waits for all offered appends, drops their results, and throws if one has failed. */
    void flush()
    {
        int rc = leat_flush(get(), connection_->timeout_ns);
        poll([&rc](const leat_result &result) {
            if (leat_outcome(result.error) > leat_outcome(rc))
                rc = result.error;
        });
        detail::check_append(rc);
    }
    /** The handle for the C functions. This object still owns it. */
    leat_client *get() const
    {
        return connection_->client;
    }

    Client(Client &&) = default;
    Client &operator=(Client &&) = default;

  private:
    bool fetch(Duration timeout)
    {
        constexpr unsigned most = 64;
        results_.resize(most);
        int rc = timeout.count() > 0 ? leat_wait(get(), results_.data(), most, detail::ns(timeout))
                                     : leat_poll(get(), results_.data(), most);
        results_.resize(rc > 0 ? static_cast<std::size_t>(rc) : 0);
        taken_ = 0;
        return rc != LEAT_EDEADLINE && detail::check(rc) > 0;
    }

    std::shared_ptr<detail::Connection> connection_;
    std::vector<leat_result> results_;
    std::size_t taken_ = 0;
};

} // namespace leat

template <> struct std::tuple_size<leat::Record> : std::integral_constant<std::size_t, 4> {
};
template <std::size_t index> struct std::tuple_element<index, leat::Record> {
    using type =
        tuple_element_t<index, tuple<leat::Bytes, optional<leat::Bytes>, uint64_t, uint64_t>>;
};

#endif
