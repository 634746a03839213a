// SPDX-License-Identifier: Apache-2.0
//! What the shared scenarios cannot ask: misuse and futures. Needs a node at `$LEAT_SOCKET`, and one test at a time.
use leat::{Client, Code, Log, Message, Options, Start};
use std::pin::{Pin, pin};
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll, Wake, Waker};
use std::thread;
use std::time::Duration;

struct Signal(mpsc::Sender<()>);

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        let _ = self.0.send(());
    }
}

/// Polls only after a wake-up. `meanwhile` runs when the future first waits.
fn block_on<T>(future: impl Future<Output = T> + Send, meanwhile: impl FnOnce()) -> T {
    let (sender, woken) = mpsc::channel();
    let (mut future, waker, mut meanwhile) = (pin!(future), Waker::from(Arc::new(Signal(sender))), Some(meanwhile));
    loop {
        if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return result;
        }
        if let Some(action) = meanwhile.take() {
            action();
        }
        woken.recv_timeout(Duration::from_secs(60)).expect("a wake-up");
    }
}

fn open() -> (Client, Log) {
    let client = Options { in_flight_max: 16, ..Options::default() }.attach().unwrap();
    let log = client.log("default").wait().unwrap();
    (client, log)
}

#[test]
fn futures_pipeline_beyond_the_window_while_a_thread_follows() -> leat::Result<()> {
    let (_, log) = open();
    let first = log.end().wait()?;
    let mut follower = log.follow(Start::Offset(first)).wait()?;
    let mut next = move || follower.record().wait().unwrap().unwrap().value().to_vec();
    let following = thread::spawn(move || (0..100).map(|_| next()).collect::<Vec<_>>());
    let work = async {
        let mut started = Vec::new();
        for i in 0..100 {
            started.push(log.submit(&[i]).await?);
        }
        for (pending, offset) in started.into_iter().zip(first..).step_by(2) {
            assert_eq!(pending.await?.offset, Some(offset));
        }
        log.append("last").await
    };
    assert_eq!(block_on(work, || ())?.offset, Some(first + 100));
    assert_eq!(following.join().unwrap()[99], [99]);
    Ok(())
}

#[test]
fn a_timeout_an_append_and_a_close_wake_a_future() -> leat::Result<()> {
    let ((client, log), (_, other)) = (open(), open());
    let mut reader = log.follow(Start::Offset(log.end().wait()?)).wait()?;
    assert!(block_on(reader.record().timeout(Duration::from_millis(5)), || ()).unwrap_err().is(Code::TIMEOUT));
    assert_eq!(block_on(reader.record(), || _ = other.append("news").wait())?.unwrap().value(), b"news");
    assert!(block_on(reader.record(), || client.close()).unwrap_err().is(Code::CLOSED));
    Ok(())
}

#[test]
fn a_dropped_or_finished_future_disturbs_nothing() -> leat::Result<()> {
    let (_, log) = open();
    let (end, mut context) = (log.end().wait()?, Context::from_waker(Waker::noop()));
    assert!(Pin::new(&mut log.append("dropped")).poll(&mut context).is_pending());
    let _ = Pin::new(&mut log.read(Start::First)).poll(&mut context);
    let mut append = log.append("once");
    assert_eq!(block_on(&mut append, || ())?.offset, Some(end + 1));
    assert!(append.wait().unwrap_err().is(Code::INVALID));
    assert_eq!(log.end().wait()?, end + 2);
    Ok(())
}

#[test]
fn a_borrowed_record_outlives_a_closed_client() -> leat::Result<()> {
    let ((client, log), large) = (open(), vec![7; 100_000]);
    let mut reader = log.read(Start::Offset(log.append(&large).wait()?.offset.unwrap())).wait()?;
    let (record, pending) = (reader.record().wait()?.unwrap(), log.submit("in flight").wait()?);
    client.close();
    assert!(record.value() == large);
    pending.wait().map(drop)
}

#[test]
fn a_pipeline_gives_each_position_in_order_and_stops_at_a_refusal() -> leat::Result<()> {
    let ((client, _), keys, large) = (open(), Vec::from_iter(0..100), vec![0; 2 << 20]);
    client.create_topic("piped", 3, Default::default()).wait()?;
    let (topic, mut results) = (client.topic("piped").wait()?, Vec::new());
    let messages: Vec<_> = keys.chunks(1).map(|key| Message::keyed(key, "v")).chain([Message::from(&large)]).collect();
    let mut pipeline = topic.pipeline();
    while pipeline.in_flight() < 100 {
        pipeline.send(&messages[pipeline.in_flight()..]).wait()?;
    }
    assert!(pipeline.send(&messages[100..]).wait().unwrap_err().is(Code::TOO_BIG));
    while pipeline.in_flight() > 0 {
        block_on(pipeline.receive(&mut results), || ())?;
    }
    let mut reader = topic.read(Start::First).wait()?;
    for _ in &keys {
        let record = reader.record().wait()?.unwrap();
        let position = leat::Position { partition: record.partition(), offset: Some(record.offset()) };
        assert_eq!(results[record.key().unwrap()[0] as usize], Ok(position));
    }
    Ok(())
}

#[test]
fn misuse_appends_nothing() -> leat::Result<()> {
    let ((client, log), (_, foreign)) = (open(), open());
    let (end, mut transaction) = (log.end().wait()?, client.transaction());
    transaction.append(&foreign, "x");
    transaction.append(&log, "x");
    assert!(transaction.commit().wait().unwrap_err().is(Code::INVALID));
    assert!(log.append_batch(None, &[]).wait().unwrap_err().is(Code::INVALID));
    assert!(log.append("x").timeout(Duration::ZERO).wait().unwrap_err().is(Code::TIMEOUT));
    assert!(client.log("default\0x").wait().unwrap_err().is(Code::INVALID));
    assert_eq!(log.end().wait()?, end);
    Ok(())
}

#[test]
fn a_child_process_gets_an_error() -> leat::Result<()> {
    unsafe extern "C" {
        safe fn fork() -> i32;
        safe fn _exit(status: i32) -> !;
        safe fn waitpid(child: i32, status: &mut i32, options: i32) -> i32;
    }
    let (_, log) = open();
    let (end, child, mut status) = (block_on(log.end(), || ())?, fork(), -1);
    if child == 0 {
        let is_refused = log.append("x").wait() == Err(Code::FORKED.into());
        drop(log);
        _exit(if is_refused && open().1.append("child").wait().is_ok() { 0 } else { 1 });
    }
    assert_eq!((waitpid(child, &mut status, 0), status), (child, 0));
    log.append_at(end + 1, "parent").wait().map(drop)
}

#[test]
fn futures_keep_the_order_of_their_first_polls() -> leat::Result<()> {
    let ((_, log), mut context) = (open(), Context::from_waker(Waker::noop()));
    let end = log.end().wait()?;
    let mut appends: Vec<_> = (0..100).map(|_| log.append(Message::keyed("key", "value"))).collect();
    assert!(appends.iter_mut().all(|append| Pin::new(append).poll(&mut context).is_pending()));
    assert_eq!(log.append("newcomer").wait()?.offset, Some(end + 100));
    for (i, append) in appends.into_iter().enumerate().rev() {
        assert_eq!(block_on(append, || ())?.offset, Some(end + i as u64));
    }
    Ok(())
}

#[test]
fn a_commit_follows_the_appends_that_wait_for_room() -> leat::Result<()> {
    let ((client, log), mut context) = (open(), Context::from_waker(Waker::noop()));
    let (end, mut transaction) = (log.end().wait()?, client.transaction());
    let mut appends: Vec<_> = (0..500).map(|_| log.append("x")).collect();
    assert!(appends.iter_mut().all(|append| Pin::new(append).poll(&mut context).is_pending()));
    transaction.append(&log, "last");
    block_on(transaction.commit(), || ())?;
    assert_eq!(appends.pop().unwrap().wait()?.offset, Some(end + 499));
    Ok(())
}

#[test]
fn an_append_follows_the_commits_that_were_polled_once() -> leat::Result<()> {
    let ((client, log), mut context) = (open(), Context::from_waker(Waker::noop()));
    let (end, mut pairs) = (log.end().wait()?, Vec::new());
    for _ in 0..40 {
        let mut transaction = client.transaction();
        transaction.append(&log, "place");
        let (mut commit, mut append) = (transaction.commit(), log.append("cancel"));
        assert!(Pin::new(&mut commit).poll(&mut context).is_pending());
        assert!(Pin::new(&mut append).poll(&mut context).is_pending());
        pairs.push((commit, append));
    }
    pairs.pop();
    for (i, (commit, append)) in pairs.into_iter().enumerate().rev() {
        assert_eq!(append.wait()?.offset, Some(end + 2 * i as u64 + 1));
        commit.wait()?;
    }
    log.append("after the dropped pair").wait().map(drop)
}

#[test]
fn an_append_follows_the_commit_of_a_member() -> leat::Result<()> {
    let ((client, log), mut context) = (open(), Context::from_waker(Waker::noop()));
    client.create_topic("ordered", 1, Default::default()).wait()?;
    let (end, topic) = (log.end().wait()?, client.topic("ordered").wait()?);
    topic.append("x").wait()?;
    let mut member = topic.join("orderly", Start::First, Duration::from_secs(600)).wait()?;
    member.record().wait()?;
    let mut transaction = client.transaction();
    transaction.append(&log, "place");
    let mut commit = transaction.commit_with(&mut member);
    assert!(Pin::new(&mut commit).poll(&mut context).is_pending());
    assert_eq!(log.append("cancel").wait()?.offset, Some(end + 1));
    commit.wait()
}

#[test]
fn nothing_waits_for_a_long_linger() -> leat::Result<()> {
    let hour = Duration::from_secs(3600);
    let client = Options { timeout: hour, ..Options::default() }.attach_lingering(hour, hour)?;
    client.create_log("lingering", Default::default()).wait()?;
    let log = client.log("lingering").wait()?;
    log.append(Message::keyed("k", "x")).wait()?;
    let _pending = log.submit(Message::keyed("k", "x")).wait()?;
    client.flush().wait()
}

#[test]
fn a_flush_fails_until_the_result_is_taken() -> leat::Result<()> {
    let ((client, _), (rival, _)) = (open(), open());
    rival.create_log("taken", Default::default()).wait()?;
    rival.log("taken").wait()?.fence(1).wait()?;
    let pending = client.log("taken").wait()?.submit("x").wait()?;
    assert!(client.flush().wait().is_err() && client.flush().wait().is_err() && pending.wait().is_err());
    client.flush().wait()
}

#[test]
fn a_submit_without_time_needs_only_room() -> leat::Result<()> {
    let (_, log) = open();
    log.submit("plain").timeout(Duration::ZERO).wait()?.wait()?;
    log.submit(Message::keyed("the first key", "")).timeout(Duration::ZERO).wait()?.wait().map(drop)
}

#[test]
fn messages_name_the_settings_and_the_timeout() -> leat::Result<()> {
    let ((client, log), settings) = (open(), leat::Settings { segment_bytes: 5, ..Default::default() });
    assert!(client.create_log("wrong", settings).wait().unwrap_err().to_string().starts_with("`segment_bytes`"));
    let error = log.follow(Start::End).wait()?.record().timeout(Duration::ZERO).wait().unwrap_err();
    assert!(error.to_string().starts_with("the time ran out"));
    Ok(())
}
