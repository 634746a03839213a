// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.function.LongSupplier;

/** One append. The client's lock guards it. */
class Flight extends Flights.Receiver {
    int partition;
    long offset;
    LeatException error;
    /** Its caller knows that the outcome is unknown. */
    volatile boolean isGivenUp;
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

    @Override
    LongSupplier unended(boolean isLast) {
        return () -> hasEnded || isLast && isGivenUp ? 0 : 1;
    }

    Position await(Connection connection) {
        try {
            while (!hasEnded) {
                connection.advance(Connection.FOREVER_NS);
            }
        } catch (LeatException interruption) {
            isGivenUp = true;
            connection.dispatchIfBusy();
            throw new OutcomeUnknownException(interruption);
        }
        if (error != null) {
            connection.dispatchIfBusy();
            error.fillInStackTrace(); // another thread may have made it
            throw error;
        }
        return new Position(partition, offset);
    }
}
