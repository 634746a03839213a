// SPDX-License-Identifier: Apache-2.0
package leat;

/** The constants of libleat's headers, and the offsets in its structs. A test has the C compiler check them. */
final class Abi {
    static final int RESOURCE_REPLICATED = 1;
    static final int RESOURCE_COMPACTED = 2;
    static final int ADMIN_LOG_OPEN = 1;
    static final int ADMIN_LOG_LIST = 2;
    static final int ADMIN_LOG_CREATE = 3;
    static final int ADMIN_LOG_DELETE = 4;
    static final int ADMIN_TOPIC_LIST = 6;
    static final int ADMIN_TOPIC_CREATE = 7;
    static final int ADMIN_TOPIC_DELETE = 8;
    static final int ADMIN_TOPIC_GROW = 10;
    static final int ADMIN_PLACEMENTS = 11;
    static final int FLAT_NULL = 1;
    static final int FLAT_TIMED = 2;
    static final int FLAT_KEY = 4;
    static final int FLAT_AT = 8;
    static final int FLAT_JOINED = 16;
    static final int FLAT_FENCE = 32;
    static final int FLAT_EXPECT = 64;
    static final int FLAT_TXN = 128;
    static final int FEED_FOLLOW = 1;
    static final int EINVAL = -1;
    static final int EAGAIN = -2;
    static final int ETOOBIG = -3;
    static final int ENOLOG = -4;
    static final int EDEADLINE = -6;
    static final int EROLLBACK = -10;
    static final int ETRIMMED = -11;
    static final int ECLOSED = -13;
    static final int ENONODE = -44;
    static final int EEXISTS = -26;
    static final int ENOTFOUND = -32;
    static final int ECONDITION = -36;
    static final int EFENCEDOUT = -37;
    static final int ECONFLICT = -49;
    static final int EREVOKED = -51;
    static final int EEND = -55;
    static final int ESTALE = -57;
    static final int ACK_DURABLE = 1;
    static final int ACK_REPLICATED = 2;
    static final int STATE_NODE_UP = 1;
    static final int STATE_BUSY = 2;
    static final int STATE_NODE_SILENT = 32;
    static final int STATE_NO_LEADER = 64;
    static final long CHAINED = 1L << 63;
    static final int END_OK = 0;
    static final int END_NO = 1;
    static final int FROM_OFFSET = 0;
    static final int FROM_START = 1;
    static final int FROM_END = 2;
    static final int FROM_TIME = 3;
    static final int LONG_NAME_BYTES = 256;
    static final int ENOSESSION = -8;
    static final int EVERSION = -16;
    static final int EREJECTED = -59;
    static final int EDIFFERS = -60;
    static final int ENOPROCESS = -62;
    static final int SERVER_TEST = 2;
    static final int SERVER_QUERIES = 4;
    static final int SERVER_HALTED = 3;
    static final int CALLER_EVENTS = 1;
    static final int CALLER_DIRECT = 2;
    static final int CALLER_TLS = 4;
    static final int CALLER_QUERIES_ONLY = 8;
    static final int CALLER_SESSIONS = 16;
    static final int REQUEST_QUERY = 1;
    static final int REQUEST_WAKE = 2;
    static final int REQUEST_CLOSE = 4;
    static final int REQUEST_PAUSE = 8;
    static final int REQUEST_CONTINUE = 16;
    static final int RUN_COMMANDS = 1024;
    static final int RUN_ACTION_BYTES = 128 << 10;
    static final long RUN_NO_KEY = 0xffffffffL;
    static final int CLOSED_BY_CALLER = 0;
    static final int CLOSED_EXPIRED = 1;
    static final int CLOSED_BY_SERVICE = 2;
    static final int CLOSED_BY_OPERATOR = 3;
    static final int INPUT_COMMAND = 1;
    static final int INPUT_TIMER = 2;
    static final int INPUT_SESSION_OPEN = 3;
    static final int INPUT_SESSION_CLOSE = 4;
    static final int INPUT_VERSION = 5;
    static final int INPUT_SNAPSHOT = 6;
    static final int INPUT_RESTORE = 7;
    static final int INPUT_ROLE = 8;
    static final int INPUT_CONNECTION = 9;
    static final int INPUT_READ = 10;
    static final int INPUT_REPLY = 11;
    static final int INPUT_EVENT = 12;
    static final int INPUT_QUERY = 13;
    static final int ACT_REPLY = 1;
    static final int ACT_REJECT = 2;
    static final int ACT_EMIT = 3;
    static final int ACT_SCHEDULE = 4;
    static final int ACT_CANCEL = 5;
    static final int ACT_FAIL = 6;
    static final int ACT_CLOSE = 7;
    static final int ASK_READ = 1;
    static final int ASK_STOP = 2;
    static final int REPLY_CALL = 1;
    static final int REPLY_EVENT = 2;
    static final int REPLY_CONNECTION = 3;
    static final int REPLY_QUERY = 4;
    static final int REPLY_OPENED = 5;
    static final int REPLY_CLOSED = 6;

    private Abi() { }

    interface Answer {
        int SIZE = 0;
        int ERROR = 4;
        int OUTCOME = 8;
        int VALUE = 16;
        int HANDLE = 24;
        int EXPLANATION = 32;
        int ITEMS = 40;
        int ITEM_COUNT = 48;
        int ITEM_BYTES = 52;
        int SIZEOF = 56;
    }

    interface Bookmark {
        int OFFSET = 0;
        int SIZEOF = 48;
    }

    interface FeedOptions {
        int SIZE = 0;
        int FLAGS = 4;
        int TOPIC = 8;
        int GROUP = 16;
        int LOG = 32;
        int FROM = 36;
        int VALUE = 40;
        int LEVEL = 48;
        int LEASE_NS = 56;
    }

    interface FeedResume {
        int BOOKMARKS = 64;
        int BOOKMARK_COUNT = 72;
        int SIZEOF = 80;
    }

    interface Flat {
        int SIZE = 0;
        int BYTES = 4;
        int FLAGS = 8;
        int LOG = 12;
        int PARTITION = 16;
        int VALUE_LENGTH = 20;
        int KEY_LENGTH = 24;
        int HEADER_COUNT = 28;
        int OFFSET = 32;
        int USER = 40;
        int TIME_NS = 48;
        int CREATE_TIME_NS = 56;
        int SIZEOF = 64;
    }

    interface Options {
        int SOCKET = 0;
        int IN_FLIGHT_MAX = 16;
        int ATTACH_TIMEOUT_NS = 24;
        int EXPLANATION = 32;
        int EXPLANATION_BYTES = 40;
        int LINGER_NS = 56;
        int SIZEOF = 64;
    }

    interface Placement {
        int NAME = 8;
        int LEADER_NODE = 56;
        int REPLICA_COUNT = 64;
        int REPLICAS = 68;
    }

    interface Resource {
        int SIZE = 0;
        int FLAGS = 4;
        int NAME = 8;
        int LOG = 264;
        int PARTITIONS = 268;
        int REPLICAS = 272;
        int ENTRY_BYTES_MAX = 276;
        int SEGMENT_BYTES = 280;
        int ARENA_BYTES = 288;
        int RETENTION_BYTES = 296;
        int RETENTION_NS = 304;
        int COMPACT_LAG_NS = 312;
        int TOMBSTONE_NS = 320;
        int SIZEOF = 336;
    }

    interface Result {
        int OFFSET = 16;
        int USER = 24;
        int ERROR = 36;
        int DETAIL = 64;
        int SIZEOF = 104;
    }

    interface Action {
        int KIND = 0;
        int DATA = 8;
        int LENGTH = 16;
        int KEY = 24;
        int KEY_LENGTH = 32;
        int ID = 40;
        int DEADLINE_NS = 48;
        int SIZEOF = 56;
    }

    interface CallerRemoteOptions {
        int GATEWAYS = 80;
        int USER = 88;
        int PASSWORD = 96;
        int CA_FILE = 104;
        int SIZEOF = 112;
    }

    interface CallerOptions {
        int SIZE = 0;
        int FLAGS = 4;
        int SOCKET = 8;
        int NAME = 16;
        int LABEL = 24;
        int TIMEOUT_NS = 32;
        int SESSION_TIMEOUT_NS = 40;
        int SPIN_NS = 48;
        int IN_FLIGHT_MAX = 56;
        int EXPLANATION = 64;
        int EXPLANATION_BYTES = 72;
        int SIZEOF = 80;
    }

    interface Request {
        int SIZE = 0;
        int FLAGS = 4;
        int DATA = 8;
        int LENGTH = 16;
        int DEADLINE_NS = 24;
        int SIZEOF = 32;
    }

    interface SessionOptions {
        int SIZE = 0;
        int LABEL = 8;
        int SESSION_TIMEOUT_NS = 16;
        int USER = 24;
        int PASSWORD = 32;
        int CONTEXT = 40;
        int SIZEOF = 48;
    }

    interface SessionRequest {
        int HANDLE = 32;
        int SIZEOF = 40;
    }

    interface SessionReply {
        int CONTEXT = 64;
        int SIZEOF = 72;
    }

    interface Header {
        int NAME = 0;
        int NAME_LENGTH = 8;
        int VALUE = 16;
        int VALUE_LENGTH = 24;
        int SIZEOF = 32;
    }

    interface Output {
        int SIZE = 0;
        int SESSION = 8;
        int COMMAND_OFFSET = 16;
        int VOID_OFFSET = 24;
        int SIZEOF = 32;
    }

    interface Input {
        int KIND = 0;
        int CODE = 4;
        int DATA = 8;
        int LENGTH = 16;
        int KEY = 24;
        int KEY_LENGTH = 32;
        int OFFSET = 40;
        int TIME_NS = 48;
        int VERSION = 56;
        int SESSION = 64;
        int ID = 72;
        int DEADLINE_NS = 80;
        int USER = 88;
        int INSTANCE = 92;
        int SIZEOF = 96;
    }

    interface Reply {
        int KIND = 0;
        int ERROR = 4;
        int NUMBER = 8;
        int DATA = 24;
        int LENGTH = 32;
        int KEY = 40;
        int KEY_LENGTH = 48;
        int SIZEOF = 56;
    }

    interface ServerOptions {
        int SIZE = 0;
        int FLAGS = 4;
        int SOCKET = 8;
        int NAME = 16;
        int VERSION = 24;
        int SPIN_NS = 32;
        int EXPLANATION = 40;
        int EXPLANATION_BYTES = 48;
        int SIZEOF = 56;
    }

    interface ServerRunOptions {
        int RUN = 56;
        int SIZEOF = 64;
    }

    interface ServerMixedOptions {
        int CALLERS = 64;
        int SIZEOF = 72;
    }

    interface RunCaller {
        int SESSION = 0;
        int USER = 8;
        int SIZEOF = 16;
    }

    interface ServerRun {
        int COUNT = 0;
        int INDEX = 8;
        int ACTION_BYTES = 12;
        int COMMANDS = 16;
        int ACTIONS = 8208;
        int SIZEOF = ACTIONS + RUN_ACTION_BYTES;
    }

    interface RunCommand {
        int AT = 0;
        int LENGTH = 4;
        int SIZEOF = 8;
    }

    interface RunAction {
        int INDEX = 0;
        int KIND = 4;
        int LENGTH = 8;
        int KEY_LENGTH = 12;
        int ID = 16;
        int SIZEOF = 24;
    }
}
