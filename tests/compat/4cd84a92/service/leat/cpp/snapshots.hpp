/* SPDX-License-Identifier: Apache-2.0
 *
 * The streams of a snapshot, whose numbers do not follow the program's locale. Release 0.5.0 wrote
 * and read them in the global locale. LEAT_SERVER_MARKS_SNAPSHOTS tells its snapshots from ours,
 * and it can read ours in any locale in which they were written. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_SNAPSHOTS_HPP
#define LEAT_CPP_SNAPSHOTS_HPP

#include <algorithm>
#include <fstream>
#include <locale>
#include <sstream>

#include "leat/cpp/common.hpp"

namespace leat
{

namespace detail
{

inline const std::numpunct<char> &punctuation(const std::locale &locale)
{
    return std::use_facet<std::numpunct<char>>(locale);
}

inline bool has_plain_numbers(const std::locale &locale)
{
    return punctuation(locale).decimal_point() == '.' && punctuation(locale).grouping().empty();
}

/* The global locale, without grouping and with a decimal point. */
inline std::locale plain_locale()
{
    return std::locale().combine<std::numpunct<char>>(std::locale::classic());
}

/* Writes 123.456 as 123456e-3. Under de_DE, a reader of 0.5.0 would take the former for 123456. */
class ExponentWriter : public std::num_put<char>
{
    using num_put::do_put;

    iter_type do_put(iter_type to, std::ios_base &format, char fill, double value) const override
    {
        return write(to, format, fill, value);
    }
    iter_type do_put(iter_type to, std::ios_base &format, char fill,
                     long double value) const override
    {
        return write(to, format, fill, value);
    }
    static void remove_point(std::string &text)
    {
        const std::size_t point = text.find('.');
        if (point == text.npos)
            return;
        const bool is_hex = text.find_first_of("xX") != text.npos;
        const std::size_t end = std::min(text.find_first_of(is_hex ? "pP" : "eE"), text.size());
        const long exponent = end < text.size() ? std::stol(text.substr(end + 1)) : 0;
        const long shift = static_cast<long>(end - point - 1) * (is_hex ? 4 : 1);
        text.erase(end).erase(point, 1) += (is_hex ? 'p' : 'e') + std::to_string(exponent - shift);
    }
    template <class Number>
    static iter_type write(iter_type to, std::ios_base &format, char fill, Number value)
    {
        std::ostringstream plain;
        plain.imbue(std::locale::classic());
        plain.flags(format.flags());
        plain.precision(format.precision());
        plain << value;
        std::string text = plain.str();
        remove_point(text);
        const std::streamsize padding = format.width(0) - static_cast<std::streamsize>(text.size());
        const std::size_t at = format.flags() & std::ios::left       ? text.size()
                               : format.flags() & std::ios::internal ? text.find_first_not_of("+-")
                                                                     : 0;
        if (padding > 0)
            text.insert(at, static_cast<std::size_t>(padding), fill);
        return std::copy(text.begin(), text.end(), to);
    }
};

/* Notices a floating-point number that another locale has written. */
class WatchfulReader : public std::num_get<char>
{
  public:
    mutable bool has_misread = false;    /* such as 1.5 under de_DE, which gives 15 */
    mutable bool ended_at_comma = false; /* the last one, such as 1,5 in the C locale */

  private:
    using num_get::do_get;
    using State = std::ios::iostate;

    iter_type do_get(iter_type at, iter_type end, std::ios_base &format, State &state,
                     float &value) const override
    {
        return read(at, end, format, state, value);
    }
    iter_type do_get(iter_type at, iter_type end, std::ios_base &format, State &state,
                     double &value) const override
    {
        return read(at, end, format, state, value);
    }
    iter_type do_get(iter_type at, iter_type end, std::ios_base &format, State &state,
                     long double &value) const override
    {
        return read(at, end, format, state, value);
    }
    template <class Number>
    iter_type read(iter_type at, iter_type end, std::ios_base &format, State &state,
                   Number &value) const
    {
        at = std::use_facet<std::num_get<char>>(global_).get(at, end, format, state, value);
        has_misread |= (state & std::ios::failbit) && (value < 0 || value > 0);
        ended_at_comma = at != end && *at == ',';
        return at;
    }

    std::locale global_;
};

/* Whether reading has stopped within a number, as after the 123 of 123,456. Other bytes may remain,
 * because a newer build may have added fields. */
inline bool stopped_in_number(std::streambuf &file, bool ended_at_comma)
{
    std::array<char, 6> bytes{};
    if (file.pubseekoff(-1, std::ios::cur, std::ios::in) == std::streampos(-1))
        return false;
    file.sgetn(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    for (char &byte : bytes)
        byte = byte >= '0' && byte <= '9' ? '0' : byte == '.' || byte == '\'' ? ',' : byte;
    const Bytes shape(bytes.data(), bytes.size());
    return (shape.substr(0, 5) == "0,000" && shape[5] != '0') || shape == "0,00,0" ||
           (ended_at_comma && shape.substr(0, 3) == "0,0");
}

template <class Class> void write_snapshot(const Class &instance, const char *path)
{
    std::ofstream file;
    file.imbue(punctuation(std::locale()).decimal_point() == '.'
                   ? plain_locale()
                   : std::locale(plain_locale(), new ExponentWriter));
    file.open(path, std::ios::binary);
    instance.snapshot(file);
    file.close();
    if (!file)
        throw Error(LEAT_EIO, "the snapshot could not be written");
}

/* With `is_in_doubt`, the numbers may have the form of another locale than `locale`. */
template <class Class>
void read_snapshot(Class &instance, const char *path, const std::locale &locale, bool is_in_doubt)
{
    const auto *numbers = new WatchfulReader;
    const std::locale watchful(locale, numbers); /* it owns them */
    std::ifstream file;
    file.imbue(is_in_doubt ? watchful : locale);
    file.open(path, std::ios::binary);
    if (file)
        instance.restore(file);
    if (is_in_doubt &&
        (numbers->has_misread || stopped_in_number(*file.rdbuf(), numbers->ended_at_comma)))
        throw Error(LEAT_ECORRUPT, "the snapshot has the numbers of another locale: start the "
                                   "program in the locale that wrote it, and take a new one");
    if (file.bad() || (file.fail() && !file.eof()))
        throw Error(LEAT_ECORRUPT, "the snapshot could not be read");
}

} // namespace detail

} // namespace leat

#endif
