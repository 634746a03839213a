// SPDX-License-Identifier: Apache-2.0
package leat;

/** One append. The client's lock guards it. */
class Flight extends Flights.Receiver {
    int partition;
    long offset;
    LeatException error;
    private boolean hasEnded;

    @Override
    void end(int tag, long at, LeatException failure) {
        offset = at;
        error = failure;
        hasEnded = true;
    }

    @Override
    void abandon(LeatException failure) {
        end(0, Position.UNKNOWN_OFFSET, failure);
    }

    Position await(Connection connection) {
        try {
            while (!hasEnded) {
                connection.advance(Connection.FOREVER_NS);
            }
        } catch (LeatException interruption) {
            throw new OutcomeUnknownException(interruption);
        }
        if (error != null) {
            error.fillInStackTrace(); // another thread may have made it
            throw error;
        }
        return new Position(partition, offset);
    }
}
