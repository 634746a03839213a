// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;

/** Asks libleat-service what a record of NAME.out is. One thread uses it at a time. */
final class OutputDecoder {
    static final int BYTES = Abi.Header.SIZEOF + Abi.Output.SIZEOF;
    private static final int OUTPUT = Abi.Header.SIZEOF;

    /** A header, and the result behind it. */
    private final Memory memory;

    OutputDecoder(Memory memory) {
        this.memory = memory;
        memory.setInt(OUTPUT + Abi.Output.SIZE, Abi.Output.SIZEOF);
    }

    static EventRecord decodeCopy(LogRecord record) {
        if (record.message().headers().isEmpty()) {
            return null;
        }
        Header header = record.message().headers().get(0);
        byte[] name = header.name().getBytes(UTF_8);
        try (Scope arena = new Scope()) {
            var decoder = new OutputDecoder(arena.allocate(BYTES + name.length + header.value().length)
                .put(BYTES, ByteBuffer.wrap(name)).put(BYTES + name.length, ByteBuffer.wrap(header.value())));
            return decoder.isEvent(record.offset(), decoder.memory.address() + BYTES, name.length,
                header.value().length) ? decoder.eventOf(record) : null;
        }
    }

    /** It allocates only for an event. */
    EventRecord decode(RecordView view) {
        long at = view.keyAt() + view.field(Abi.Flat.KEY_LENGTH);
        return view.field(Abi.Flat.HEADER_COUNT) > 0 && isEvent(view.offset(), view.buffer.address() + at + 8,
            view.buffer.getInt(at), view.buffer.getInt(at + 4)) ? eventOf(view.copy()) : null;
    }

    /** The header's value follows its name. */
    private boolean isEvent(long offset, long name, int nameLength, int valueLength) {
        memory.setLong(Abi.Header.NAME, name);
        memory.setLong(Abi.Header.NAME_LENGTH, nameLength);
        memory.setLong(Abi.Header.VALUE, name + nameLength);
        memory.setLong(Abi.Header.VALUE_LENGTH, valueLength);
        int rc = Native.Services.OUTPUT_DECODE.fast(memory.address(), memory.address() + OUTPUT, 0, 0, 0, 0);
        if (rc < 0) {
            long first = memory.getLong(OUTPUT + Abi.Output.VOID_OFFSET);
            throw new LeatException(rc, first,
                "an operator has made the output from offset " + first + " to " + offset + " void");
        }
        return rc == 1;
    }

    private EventRecord eventOf(LogRecord record) {
        return new EventRecord(record.offset(), record.time(), memory.getLong(OUTPUT + Abi.Output.COMMAND_OFFSET),
            new Event(record.key(), record.value(), memory.getLong(OUTPUT + Abi.Output.SESSION)));
    }
}
