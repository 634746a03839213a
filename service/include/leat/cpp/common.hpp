/* SPDX-License-Identifier: Apache-2.0
 *
 * Errors, and what the other parts share. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_COMMON_HPP
#define LEAT_CPP_COMMON_HPP

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

/* Some of the functions have the name of a struct. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#include "leat/bookmark.h"
#include "leat/caller.h"
#include "leat/leat.h"
#include "leat/server.h"
#pragma GCC diagnostic pop

namespace leat
{

/** Bytes that belong to someone else. They need not be text. */
using Bytes = std::string_view;
using Duration = std::chrono::nanoseconds;

/** Bytes that keep themselves alive. A temporary reader or caller gives these. As with a
 * std::string, a plain Bytes that is made from them does not keep them alive. */
class OwnedBytes : public Bytes
{
  public:
    OwnedBytes() = default;
    /** Copies the bytes. */
    template <class Text, class = std::enable_if_t<std::is_convertible_v<const Text &, Bytes>>>
    OwnedBytes(const Text &text) : owner_(std::make_shared<const std::string>(Bytes(text)))
    {
        Bytes::operator=(*owner_);
    }
    /** As Bytes::substr, and the part keeps the bytes alive too. */
    OwnedBytes substr(size_type at = 0, size_type count = npos) const
    {
        OwnedBytes part = *this;
        part.Bytes::operator=(Bytes::substr(at, count));
        return part;
    }

  private:
    std::shared_ptr<const std::string> owner_;
};

/** Nothing has changed, unless the error is an OutcomeUnknown or a Rejected. */
class Error : public std::runtime_error
{
  public:
    /** what() is `why`, or else libleat's sentence for the code. */
    explicit Error(int code, Bytes why = {})
        : std::runtime_error(why.empty() ? std::string(leat_error_text(code)) : std::string(why)),
          code_(code)
    {
    }
    /** An enum leat_error. */
    int code() const noexcept
    {
        return code_;
    }

  private:
    int code_;
};

/** The append or the call may have been applied. */
struct OutcomeUnknown : Error {
    using Error::Error;
};

/** The service has rejected the call or the query, and what() is its reason. */
struct Rejected : Error {
    using Error::Error;
};

/** The log no longer has records that were read. The reader goes on before them. */
class RolledBack : public Error
{
  public:
    /** Its code is LEAT_EROLLBACK. */
    explicit RolledBack(std::uint64_t offset) : Error(LEAT_EROLLBACK), offset_(offset)
    {
    }
    /** Undo the records from this offset on. */
    std::uint64_t offset() const noexcept
    {
        return offset_;
    }

  private:
    std::uint64_t offset_;
};

namespace detail
{

using Explanation = std::array<char, 512>;

inline std::uint64_t ns(Duration span)
{
    return span.count() > 0 ? static_cast<std::uint64_t>(span.count()) : 0;
}

inline const char *or_null(const std::string &text)
{
    return text.empty() ? nullptr : text.c_str();
}

inline Bytes bytes(const void *data, std::size_t length)
{
    return {static_cast<const char *>(data), length};
}

inline std::optional<Bytes> key(const void *data, std::size_t length)
{
    return data ? std::optional(bytes(data, length)) : std::nullopt;
}

/* An empty view may have no pointer, which C takes for no key. */
inline const void *key_pointer(const std::optional<Bytes> &key)
{
    return !key ? nullptr : key->data() ? key->data() : "";
}

template <class Number> Number check(Number rc, const char *why = "")
{
    if (rc < 0)
        throw Error(static_cast<int>(rc), why);
    return rc;
}

inline void check_append(int error)
{
    if (leat_outcome(error) == LEAT_END_UNKNOWN)
        throw OutcomeUnknown(error);
    check(error);
}

inline void check_reply(int error, bool was_sent, Bytes why)
{
    if (error == LEAT_EREJECTED)
        throw Rejected(error, why);
    if (was_sent && (error == LEAT_EDEADLINE || error == LEAT_ENOSESSION))
        throw OutcomeUnknown(error, why);
    if (error != LEAT_OK)
        throw Error(error, why);
}

/* The bytes in a file of `leat tail --bookmark` for that log. Anything else stays as it is. */
inline std::string bookmark_bytes(Bytes saved, const std::string &log)
{
    const Bytes digits = "0123456789abcdef";
    std::string text(saved.substr(saved.rfind("\xef\xbb\xbf", 0) == 0 ? 3 : 0)), found;
    for (const char blank : {'\r', '\t', ' '}) /* an editor may add them anywhere */
        text.erase(std::remove(text.begin(), text.end(), blank), text.end());
    text.erase(0, text.find_first_not_of('\n'));
    const std::string title = "leatbookmarksoflog" + log + "\n";
    if (text.rfind(title, 0) != 0)
        return std::string(saved);
    text.erase(text.find_last_not_of('\n') + 1).erase(0, title.size());
    if (text.size() % 2 != 0 || text.find_first_not_of(digits) != text.npos)
        return {};
    for (std::size_t at = 0; at < text.size(); at += 2)
        found += static_cast<char>(digits.find(text[at]) * 16 + digits.find(text[at + 1]));
    return found;
}

struct Connection {
    leat_client *client = nullptr;
    std::string socket;
    std::uint64_t timeout_ns = 0;

    Connection() = default;
    Connection(const Connection &) = delete;
    Connection &operator=(const Connection &) = delete;
    ~Connection()
    {
        leat_close(client, timeout_ns, nullptr, 0);
    }
};

template <auto close> struct Closer {
    template <class Handle> void operator()(Handle *handle) const
    {
        close(handle);
    }
};

} // namespace detail

} // namespace leat

#endif
