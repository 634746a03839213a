# SPDX-License-Identifier: Apache-2.0
"""What the shared scenarios cannot ask: misuse, iteration and asyncio. Needs a node at $LEAT_SOCKET."""
import asyncio
import gc
import inspect
import multiprocessing
import os
import pickle
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

import leat
import leat.aio
from leat._caller import remote_route
from leat.testing import Harness


class Threads(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(leat.attach())
        self.log = self.client.log("default")

    def await_sleeper(self) -> None:
        while not self.client._connection.sleeper:
            time.sleep(0.001)

    def test_bad_arguments_append_nothing(self) -> None:
        log: Any = self.log
        message: Any = leat.Message
        end = log.end()
        for value in "text", 5, (b"a",), message(b"", "key"), message(b"", None, [b"x"]), message(b"", None, (), "t"):
            self.assertRaises(TypeError, log.append_many, [b"good", value])
        for name, given in ("at", -1), ("at", 1 << 64), ("level", "fast"), ("timeout", -1), ("timeout", float("nan")):
            self.assertRaises(ValueError, log.append, b"x", **{name: given})
        self.assertRaises(leat.Timeout, log.append, b"x", timeout=0)
        self.assertRaises(ValueError, log.append_batch, [])
        self.assertRaises(ValueError, log.read, "last")
        self.assertRaises(ValueError, self.client.log, "default\0x")
        self.assertRaises(leat.Error, self.client.log, "x" * 300)
        self.assertEqual(log.append_many([]), [])
        self.assertEqual(log.end(), end)

    def test_iteration_and_batches_share_one_position(self) -> None:
        reader = self.log.read(self.log.append_many([b"a", bytearray(b"b"), memoryview(b"c"), b"d", b"e"])[0])
        self.assertEqual(next(reader).value, b"a")
        batch = reader.batch(2)
        self.assertEqual([record.value for record in reader], [b"d", b"e"])
        self.client.close()
        self.assertEqual((batch.values(), batch.joined()), ([b"b", b"c"], b"bc"))

    def test_a_record_can_be_appended_again_and_an_error_pickled(self) -> None:
        record = next(self.log.read(self.log.append(leat.Message(None, b"k", {"h": b"1"}, 7))))
        self.assertEqual(next(self.log.read(self.log.append(record)))[:4], (None, b"k", (("h", b"1"),), 7))
        with self.assertRaises(leat.ConditionFailed) as caught:
            self.log.append(b"x", at=0)
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).next_offset, record.offset + 2)

    def test_a_record_can_be_copied_with_changes(self) -> None:
        record = next(self.log.read(self.log.append(b"old", key=b"k")))
        self.assertEqual(record._replace(value=b"new"), (b"new", *record[1:]))
        self.assertEqual(next(self.log.read(self.log.append(record._replace(key=None))))[:2], (b"old", None))
        with self.assertRaisesRegex(TypeError, "no field valu"):
            record._replace(valu=b"")  # type: ignore[call-arg]

    def test_records_leave_no_objects_behind(self) -> None:
        def blocks() -> int:
            offsets = self.log.append_many(leat.Message(bytes(9), bytes(9), {f"h{i}": bytes(9)}) for i in range(2000))
            self.assertEqual(len(list(self.log.read(offsets[0]))), 2000)
            self.log.read(offsets[0]).batch().values()
            gc.collect()
            return sys.getallocatedblocks()
        before = blocks()
        self.assertLess(blocks(), before + 300)

    def test_closing_ends_the_wait_of_another_thread(self) -> None:
        first, second = (self.log.read("end", follow=True) for _ in range(2))
        with ThreadPoolExecutor() as pool:
            for reader, close in (first, first.close), (second, lambda: self.client.close()):
                waiting = pool.submit(reader.batch)
                self.await_sleeper()
                close()
                self.assertRaises(leat.Closed, waiting.result)

    def test_a_close_delivers(self) -> None:
        pending = self.log.submit(b"x")
        self.client.close()
        self.assertIsNotNone(pending.result())

    def test_a_failed_close_keeps_the_exception_of_its_block(self) -> None:
        with self.assertRaises(KeyError) as caught, self.client:
            self.log.submit_many([b"x", bytes(2 << 20)])
            raise KeyError
        self.assertIn("1 of the appends", caught.exception.__notes__[0])

    def test_a_program_that_ends_without_a_close_flushes_and_warns(self) -> None:
        end = self.log.end()
        program = "import leat; leat.attach().log('default').submit_many([bytes(2 << 20), b'x'])"
        done = subprocess.run([sys.executable, "-c", program], cwd="/", capture_output=True, text=True, check=True)
        self.assertEqual(done.stderr.count("1 of the appends"), 1)
        self.assertEqual(self.log.end(), end + 1)

    def test_a_forked_worker_flushes_after_its_last_thread(self) -> None:
        def submit(log: leat.Log) -> None:
            threading.main_thread().join()
            log.submit_many([bytes(2 << 20), b"x"])

        def show_slowly(message: object, *_: object) -> None:
            time.sleep(0.2)  # a worker that does not wait for its flush is gone by then
            os.write(errors.fileno(), str(message).encode())

        def work() -> None:
            setattr(warnings, "showwarning", show_slowly)
            self.log = leat.attach().log("default")
            threading.Thread(target=submit, args=[self.log]).start()
        end, errors = self.log.end(), self.enterContext(tempfile.TemporaryFile())
        worker = multiprocessing.get_context("fork").Process(target=work)
        worker.start()
        worker.join()
        self.assertIn(b"1 of the appends", os.pread(errors.fileno(), 4096, 0))
        self.assertEqual(self.log.end(), end + 1)

    def test_a_flush_fails_in_each_thread_until_the_result_is_taken(self) -> None:
        pending = self.log.submit_many([bytes(2 << 20)])
        with ThreadPoolExecutor() as pool:
            self.assertRaises(leat.Undelivered, pool.submit(self.client.flush).result)
        self.assertRaises(leat.Undelivered, self.client.flush)
        self.assertRaises(leat.Incomplete, pending.result)
        self.client.flush()

    def test_nothing_waits_for_a_long_linger(self) -> None:
        self.client.create_topic("lingering", partitions=4)
        messages = [leat.Message(b"%d" % i, b"%d" % (i % 7)) for i in range(1000)]
        with leat.attach(timeout=3600, in_flight_max=64, linger=3600) as client:
            topic = client.topic("lingering")
            topic.append(messages[0])
            topic.submit_many(messages[1:-1])
            client.flush()
            topic.submit(messages[-1])
            while len(records := list(self.client.topic("lingering").read())) < len(messages):
                time.sleep(0.001)
        for key in range(7):
            self.assertEqual([record.value for record in records if record.key == b"%d" % key],
                             [message.value for message in messages[key::7]])

    def test_a_submit_without_time_needs_only_room(self) -> None:
        for key in None, b"the first key":
            self.assertIsNotNone(self.log.submit(b"x", key=key, timeout=0).result())

    def test_messages_name_the_settings(self) -> None:
        for name, settings in ("replicas", leat.Settings(replicas=7)), ("segment_", leat.Settings(segment_bytes=5)):
            self.assertRaisesRegex(leat.Error, f"^Settings.{name}", self.client.create_log, "wrong", settings)

    def test_an_attach_waits_for_its_whole_timeout(self) -> None:
        def absent(*arguments: Any) -> None:
            clock.return_value += arguments[2]
            raise leat.Error(-44)
        with mock.patch("time.monotonic_ns", return_value=0) as clock, mock.patch("leat._native.attach", absent):
            self.assertRaises(leat.Error, leat.attach, timeout=12)
            self.assertEqual(clock.return_value, 12e9)
            self.assertRaises(leat.Error, leat.attach)
            self.assertEqual(clock.return_value, 17e9)

    def test_an_interrupt_keeps_its_type_while_another_thread_has_the_lock(self) -> None:
        def interrupt(*_: object) -> None:
            signal.signal(signal.SIGUSR1, lambda *_: None)
            raise KeyboardInterrupt

        def send() -> None:
            self.await_sleeper()
            with self.client._connection.lock:
                self.client._connection.disarm()
                for _ in range(3):
                    time.sleep(0.01)  # lets the woken thread get to the lock
                    signal.pthread_kill(main, signal.SIGUSR1)
        reader, main = self.log.read("end", follow=True), threading.get_ident()
        signal.signal(signal.SIGUSR1, interrupt)
        threading.Thread(target=send).start()
        self.assertRaises(KeyboardInterrupt, next, reader)
        self.log.append(b"x")

    def test_a_signal_handler_interrupts_or_closes(self) -> None:
        def send() -> None:
            self.await_sleeper()
            signal.pthread_kill(main, signal.SIGUSR1)
        reader, main = self.log.read("end", follow=True), threading.get_ident()
        cases: Any = (signal.default_int_handler, KeyboardInterrupt), (lambda *_: self.client.close(), leat.Closed)
        for handler, expected in cases:
            signal.signal(signal.SIGUSR1, handler)
            threading.Thread(target=send).start()
            self.assertRaises(expected, next, reader)

    def test_a_child_gets_an_error_although_the_lock_is_held(self) -> None:
        reader, lock = self.log.read("end", follow=True), self.client._connection.lock
        with ThreadPoolExecutor(1) as pool:
            pool.submit(lock.acquire).result()
            if (child := os.fork()) == 0:
                try:
                    self.assertRaises(leat.Forked, self.log.append, b"x")
                    self.assertRaises(leat.Forked, next, reader)
                    self.client.close()
                    del reader
                    leat.attach().log("default").append(b"child")
                    os._exit(0)
                finally:
                    os._exit(1)
            pool.submit(lock.release)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.log.append(b"parent")
        self.assertEqual([next(reader).value, next(reader).value], [b"child", b"parent"])

    def test_a_transaction_aborts_on_an_error_and_ends_once(self) -> None:
        end = self.log.end()
        with leat.attach() as other, self.assertRaises(leat.Error), self.client.transaction() as transaction:
            transaction.append(self.log, b"x")
            transaction.append(other.log("default"), b"y")
        self.assertRaises(leat.Closed, transaction.commit)
        self.assertEqual(self.log.end(), end)

    def test_a_method_named_query_is_no_query_handler(self) -> None:
        class Old(leat.Service):
            def apply(self, command: leat.Command, context: leat.Context) -> None:
                context.reply(self.query(command.value, 0))

            def query(self, request: bytes, user: int) -> bytes:
                return b"private"
        self.assertRaisesRegex(TypeError, "QueryHandler", Harness(Old).query, b"")

    def test_a_password_is_not_printed(self) -> None:
        self.assertNotIn("secret", repr(remote_route("a:1", "ann", "secret", None, False)))

    def test_an_unusable_library_says_how_to_install_it(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "libleat.so.0").touch()
            done = subprocess.run([sys.executable, "-c", "import leat"], cwd=folder, capture_output=True, text=True,
                                  env={**os.environ, "LD_LIBRARY_PATH": folder}, check=False)
        self.assertIn("ninja -C build install", done.stderr)


class Tasks(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.client = await self.enterAsyncContext(await leat.aio.attach(in_flight_max=16))
        self.log = await self.client.log("default")

    def test_both_interfaces_have_the_same_methods(self) -> None:
        def methods(kind: type) -> dict[str, str]:
            return {name: str(inspect.signature(method))
                    for name, method in inspect.getmembers(kind, inspect.isfunction) if name[0] != "_"}
        for name in "Client", "Log", "Topic", "Reader", "Member", "Pending", "Transaction":
            self.assertEqual(methods(getattr(leat, name)), methods(getattr(leat.aio, name)))

    async def test_a_bookmark_is_behind_what_was_given(self) -> None:
        first = await self.log.end()
        await self.log.append_batch([b"a", b"b", b"c", b"d"])
        async with await self.log.read(first) as reader:
            await anext(reader)
            after_record = reader.bookmark()
            await reader.batch(2)
            after_batch = reader.bookmark()
        for saved, rest in (after_record, [b"b", b"c", b"d"]), (after_batch, [b"d"]):
            self.assertEqual([record.value async for record in await self.log.read(memoryview(saved))], rest)
        with self.assertRaisesRegex(leat.Error, "only a durable reader"):
            await self.log.read(after_record, level="replicated")
        self.assertRaisesRegex(leat.Error, "only a durable reader", (await self.log.read(level="replicated")).bookmark)

    async def test_more_tasks_than_the_window_append_while_one_follows(self) -> None:
        first = asyncio.create_task((await self.log.read("end", follow=True)).batch(1))
        values = [b"%d" % i for i in range(100)]
        offsets = await asyncio.gather(*map(self.log.append, values))
        read = {record.offset: record.value async for record in await self.log.read(offsets[0])}
        self.assertEqual(read, dict(zip(offsets, values)))
        self.assertEqual((await first).values(), [b"0"])

    async def test_tasks_keep_the_order_of_their_calls(self) -> None:
        tasks = []
        for i in range(300):  # the first key waits for an answer of the node, and a plain record would not
            tasks.append(asyncio.create_task(self.log.append(b"x", key=None if i % 2 else b"k")))
            await asyncio.sleep(0)
        offsets: list[Any] = await asyncio.gather(*tasks)
        self.assertEqual(offsets, sorted(offsets))

    async def test_a_commit_follows_the_appends_that_wait_for_room(self) -> None:
        end, transaction = await self.log.end(), self.client.transaction()
        transaction.append(self.log, b"last")
        offsets, _ = await asyncio.gather(self.log.append_many([b"x"] * 500), transaction.commit())
        self.assertEqual(offsets, list(range(end, end + 500)))
        self.assertEqual(await self.log.end(), end + 501)

    def commit(self, value: bytes, member: leat.aio.Member | None = None) -> "asyncio.Task[Any]":
        transaction = self.client.transaction(member)
        transaction.append(self.log, value)
        return asyncio.create_task(transaction.commit())

    def append(self, value: bytes) -> "asyncio.Task[Any]":
        return asyncio.create_task(self.log.append(value))

    async def test_commits_and_appends_keep_the_order_of_their_calls(self) -> None:
        end, values = await self.log.end(), [b"%d" % i for i in range(90)]
        tasks = [self.commit(value) if i % 5 < 2 else self.append(value) for i, value in enumerate(values)]
        await asyncio.sleep(0)
        tasks.pop(80).cancel()
        await asyncio.gather(*tasks)
        self.assertEqual([record.value async for record in await self.log.read(end)], values[:80] + values[81:])

    async def test_nothing_passes_the_commit_of_a_member(self) -> None:
        await self.client.create_topic("ordered", 1)
        end, topic = await self.log.end(), await self.client.topic("ordered")
        await topic.append(b"x")
        async with await topic.join("orderly") as member:
            await anext(member)
            await asyncio.gather(self.commit(b"1", member), self.commit(b"2"), self.log.append(b"3"))
        self.assertEqual([record.value async for record in await self.log.read(end)], [b"1", b"2", b"3"])

    async def test_a_task_is_resumed_once_however_many_wait(self) -> None:
        with mock.patch.object(self.client._connection, "advance", wraps=self.client._connection.advance) as advance:
            await asyncio.gather(*(self.log.append(b"x") for _ in range(200)))
        self.assertEqual(advance.call_count, 200)

    async def test_a_close_delivers_the_appends_of_waiting_tasks_but_not_of_cancelled_ones(self) -> None:
        end = await self.log.end()
        tasks = [asyncio.create_task(self.log.append(b"x")) for _ in range(200)]
        await asyncio.sleep(0)
        tasks.pop(190).cancel()
        await self.client.close()
        self.assertEqual(await asyncio.gather(*tasks), list(range(end, end + 199)))

    async def test_a_cancelled_append_has_an_unknown_outcome(self) -> None:
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(0):
                try:
                    await self.log.append(b"x")
                except asyncio.CancelledError as error:
                    self.assertIsInstance(error.__cause__, leat.OutcomeUnknown)
                    raise
        self.assertEqual(await self.log.append(b"y"), await self.log.end() - 1)

    async def test_a_group_commits_only_what_was_iterated(self) -> None:
        await self.client.create_topic("tasks", 1)
        topic = await self.client.topic("tasks")
        self.assertEqual(await topic.append_many([b"a", b"b"]), [(0, 0), (0, 1)])
        async with await topic.join("crew") as member:
            async with self.client.transaction(member) as transaction:
                transaction.append(self.log, await anext(member))
            self.assertEqual((await anext(member)).value, b"b")
            self.client.transaction(member).abort()
            self.assertEqual((await anext(member)).value, b"b")

    async def test_a_timeout_another_loop_and_a_close_give_errors(self) -> None:
        reader = await self.log.read("end", follow=True)
        waiting = asyncio.create_task(reader.batch())
        with self.assertRaises(leat.Timeout):
            await reader.batch(timeout=0.01)
        with self.assertRaisesRegex(leat.Error, "event loop"):
            await asyncio.to_thread(lambda: asyncio.run(self.log.append(b"x")))
        async with self.client:
            pass
        with self.assertRaises(leat.Closed):
            await waiting


if __name__ == "__main__":
    unittest.main()
