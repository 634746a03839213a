// SPDX-License-Identifier: Apache-2.0
//! Panics that must not end a server. The tests `served_*` need the service "echo" at `$LEAT_SOCKET`.
use leat::Code;
use leat::service::{
    CallerOptions, Command, Context, Decoded, Harness, InvalidCommand, Outcome, QueryHandler, Received, Service,
    SessionOptions,
};
use std::fmt;
use std::io::{BufRead, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

#[derive(Debug)]
struct Faulty(bool);

impl fmt::Display for Faulty {
    fn fmt(&self, _: &mut fmt::Formatter) -> fmt::Result {
        panic!("in Display")
    }
}

impl Drop for Faulty {
    fn drop(&mut self) {
        assert!(!self.0, "in Drop");
    }
}

impl std::error::Error for Faulty {}

struct Failing;

fn fail(way: &[u8]) -> Outcome {
    match way {
        b"display" => Err(Box::new(Faulty(false))),
        b"drop" => std::panic::panic_any(Faulty(true)),
        _ => Ok(()),
    }
}

impl Service for Failing {
    fn apply(&mut self, command: Command, _: &mut Context) -> Outcome {
        fail(command.value)
    }
    fn snapshot(&self, _: &mut dyn Write) -> Outcome {
        Ok(())
    }
    fn restore(&mut self, _: &mut dyn BufRead) -> Outcome {
        Ok(())
    }
}

impl QueryHandler for Failing {
    fn query(&self, request: &[u8], _: u32, _: &mut Vec<u8>) -> Outcome {
        fail(request)
    }
}

#[test]
fn a_query_fails_alone_and_a_command_names_its_offset() -> leat::Result<()> {
    for way in ["display", "drop"] {
        let mut harness = Harness::new(|| Failing)?;
        assert!(harness.query(0, way).unwrap_err().is(Code::REJECTED));
        harness.query(0, "fine")?;
        let report = catch_unwind(AssertUnwindSafe(|| harness.call(None, way))).unwrap_err();
        assert!(report.downcast_ref::<String>().is_some_and(|text| text.contains("offset 0")));
    }
    Ok(())
}

struct Divider;

fn decode_divisor(command: Command, version: u64) -> Decoded<u8> {
    fail(command.value)?;
    match command.value[0] {
        b'i' => Err(InvalidCommand::new(format!("not in version {version}")).into()),
        b'm' => Err(Vec::<u8>::new().try_reserve(usize::MAX).unwrap_err().into()),
        b's' => Err(std::io::Error::other(std::io::Error::from_raw_os_error(24)).into()),
        _ => Ok(std::str::from_utf8(command.value)?.parse()?),
    }
}

impl Service for Divider {
    fn apply(&mut self, command: Command, context: &mut Context) -> Outcome {
        let Some(divisor) = context.decode(command, decode_divisor)? else { return Ok(()) };
        context.reply([6 / divisor])
    }
    fn snapshot(&self, _: &mut dyn Write) -> Outcome {
        Ok(())
    }
    fn restore(&mut self, _: &mut dyn BufRead) -> Outcome {
        Ok(())
    }
}

#[test]
fn a_decoders_failure_rejects_one_command_unless_it_depends_on_the_process() -> leat::Result<()> {
    let mut harness = Harness::new(|| Divider)?;
    for command in ["", "999", "display", "drop", "i"] {
        let error = harness.call(None, command).unwrap_err();
        let reason = if command == "i" { "not in version 1" } else { "the command is malformed" };
        assert!(error.is(Code::REJECTED) && error.to_string().contains(reason), "{command}: {error}");
        assert_eq!(harness.call(None, "2")?, [3]);
    }
    for command in ["m", "s", "0"] {
        let mut harness = Harness::new(|| Divider)?;
        assert!(catch_unwind(AssertUnwindSafe(|| harness.call(None, command))).is_err(), "{command}");
    }
    Ok(())
}

#[test]
fn served_read_fails_alone_and_sessions_are_polled() -> leat::Result<()> {
    let (server, wait) = (leat::attach()?.server("echo", || Failing)?, Duration::from_secs(120));
    let remote = server.remote();
    let reader = std::thread::spawn(move || {
        let results = (remote.read(wait, |_| fail(b"drop").is_ok()), remote.read(wait, |_| 7));
        let polled = catch_unwind(|| poll_sessions(&leat::attach()?));
        remote.stop();
        polled.unwrap().unwrap();
        results
    });
    server.run()?;
    let (failed, next) = reader.join().unwrap();
    assert!(failed.unwrap_err().is(Code::REJECTED) && next? == 7);
    Ok(())
}

/// The sessions of one thread. The shared scenarios use those for many threads.
fn poll_sessions(client: &leat::Client) -> leat::Result<()> {
    let wait = Duration::from_secs(120);
    let mut sessions = client.sessions("echo", CallerOptions { timeout: wait, ..Default::default() })?;
    let (ann, ann_id) = sessions.open(SessionOptions::new("ann").context(1))?;
    let bob = sessions.start_open(SessionOptions::new("bob").context(2))?.unwrap();
    assert!(matches!(sessions.poll(wait)?, Some((Some(one), Received::Opened(id))) if one == bob && id != ann_id));
    sessions.pause(ann)?;
    assert_eq!((sessions.offer(ann, "a")?, sessions.call(bob, "b")?), (Some(1), &b""[..]));
    sessions.resume(ann)?;
    assert!(matches!(sessions.poll(wait)?, Some((Some(one), Received::Reply(1, Ok(_)))) if one.context() == 1));
    sessions.close_session(ann)?;
    assert!(matches!(sessions.poll(wait)?, Some((Some(one), Received::Closed(Ok(())))) if one == ann));
    assert!(sessions.offer(ann, "a").unwrap_err().is(Code::SESSION_ENDED));
    sessions.pause(bob)?;
    assert_eq!(sessions.offer(bob, "b")?, Some(2));
    Ok(sessions.close()?)
}
