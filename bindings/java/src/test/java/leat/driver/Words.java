// SPDX-License-Identifier: Apache-2.0
package leat.driver;

import static java.lang.Long.parseLong;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.temporal.ChronoUnit.NANOS;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.StringJoiner;
import leat.Header;
import leat.Level;
import leat.LogRecord;
import leat.Message;
import leat.OutcomeUnknownException;
import leat.Position;
import leat.Start;

/** The words of the driver's commands and answers. */
final class Words {
    private Words() { }

    private static byte[] unhex(String word) {
        return "-".equals(word) ? null : HexFormat.of().parseHex(word);
    }

    static String hex(byte[] bytes) {
        return bytes == null ? "-" : HexFormat.of().formatHex(bytes);
    }

    static Message message(String word) {
        String[] fields = word.split("[:,=]", -1);
        var headers = new ArrayList<Header>();
        for (int i = 3; i + 1 < fields.length; i += 2) {
            headers.add(new Header(new String(unhex(fields[i]), UTF_8), unhex(fields[i + 1])));
        }
        Instant created = "-".equals(fields[2]) ? null : Instant.EPOCH.plusNanos(parseLong(fields[2]));
        return new Message(unhex(fields[0]), unhex(fields[1]), headers, created);
    }

    static List<Message> messages(String[] words) {
        return Arrays.stream(words).skip(3).map(Words::message).toList();
    }

    static String show(LogRecord record) {
        var headers = new StringJoiner(",");
        for (Header header : record.message().headers()) {
            headers.add(hex(header.name().getBytes(UTF_8)) + "=" + hex(header.value()));
        }
        Instant created = record.message().created();
        return record.partition() + "/" + record.offset() + (record.inTransaction() ? "/1/" : "/0/")
            + hex(record.value()) + ":" + hex(record.key()) + ":"
            + (created == null ? "-" : Instant.EPOCH.until(created, NANOS)) + ":" + headers;
    }

    static Level level(String word) {
        return "durable".equals(word) ? Level.DURABLE : Level.REPLICATED;
    }

    static Start start(String word) {
        return switch (word.charAt(0)) {
            case 'f' -> Start.FIRST;
            case 'e' -> Start.END;
            case '#' -> Start.bookmark(unhex(word.substring(1)));
            case '@' -> Start.time(Instant.EPOCH.plusNanos(parseLong(word.substring(1))));
            default -> Start.offset(parseLong(word));
        };
    }

    static String outcome(Position position, Throwable error) {
        if (error != null) {
            return error instanceof OutcomeUnknownException ? "unknown" : "no";
        }
        return position.offset() == Position.UNKNOWN_OFFSET ? "?" : Long.toString(position.offset());
    }
}
