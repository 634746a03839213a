// SPDX-License-Identifier: Apache-2.0
//! The service of the shared scenarios, and their driver (bindings/README.md).
use leat::service::{Call, SessionOptions, SharedCaller, SharedSession, SharedSessions};
use leat::service::{Caller, CallerOptions, Command, Context, Harness, News, Outcome, Received, Role, Service};
use leat::service::{EventReader, EventRecord, Gateways, QueryHandler};
use leat::{Client, Code, Error, Options, Result, Start};
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::collections::HashMap;
use std::io::{BufRead, Read, Write};
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Wake, Waker};
use std::thread::{self, JoinHandle, Thread};
use std::time::{Duration, UNIX_EPOCH};

#[derive(Default)]
struct Tally<const VERSION: u64> {
    /// What the query `bump` has added, which it should not.
    bumps: Cell<u64>,
    total: u64,
    forgotten: u64,
    padding: u64,
}

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap()
}

impl<const VERSION: u64> Service for Tally<VERSION> {
    const VERSION: u64 = VERSION;

    fn apply(&mut self, command: Command, context: &mut Context) -> Outcome {
        let (verb, rest) = text(command.value).split_once(' ').unwrap_or((text(command.value), ""));
        let number = |index| rest.split(' ').nth(index).unwrap().parse::<u64>();
        let reply = match verb {
            "add" => {
                self.total += number(0)? * context.version();
                context.emit(None, "total", self.total.to_string())?;
                self.total.to_string()
            }
            "echo" => return context.reply(rest),
            "emit" => return context.emit(None, "", rest),
            "kick" => u8::from(context.close_session(number(0)?)).to_string(),
            "pad" => {
                self.padding += number(0)? << 16;
                self.padding.to_string()
            }
            "timer" => u8::from(context.schedule(number(0)?, context.time_ns() + number(1)? * 1_000_000)).to_string(),
            "cancel" => u8::from(context.cancel(number(0)?)).to_string(),
            "tell" => return context.emit(context.session(), "told", rest),
            "who" => {
                let (session, user) = (context.session().unwrap_or(0), context.user().unwrap_or(0));
                format!("{session} {user} {} {} {}", context.offset(), context.time_ns(), command.key.map_or("-", text))
            }
            "zeros" => "0".repeat(rest.parse()?),
            "clock" => UNIX_EPOCH.elapsed()?.as_nanos().to_string(),
            "forget" => {
                self.forgotten += 1;
                self.forgotten.to_string()
            }
            "misuse" => {
                context.reply("first")?;
                let tries = [context.reply("second"), context.emit(None, "", vec![0; 1 << 20])];
                return context.reject(&format!("{} refused", tries.iter().filter(|one| one.is_err()).count()));
            }
            "crash" => {
                context.emit(None, "crash", "")?;
                std::panic::resume_unwind(Box::new("on purpose"))
            }
            _ => return context.reject("unknown verb"),
        };
        context.reply(reply)
    }

    fn on_timer(&mut self, timer: u64, context: &mut Context) -> Outcome {
        context.emit(None, "timer", format!("{timer}@{}", context.deadline_ns()))
    }

    fn on_session_open(&mut self, _: u64, label: &str, context: &mut Context) -> Outcome {
        context.emit(None, "open", label)
    }

    fn on_session_close(&mut self, session: u64, expired: bool, context: &mut Context) -> Outcome {
        let reason = format!("{:?}", context.close_reason().ok_or("no reason")?).to_lowercase();
        context.emit(None, if expired { &reason } else { "closed" }, session.to_string())
    }

    fn on_version(&mut self, context: &mut Context) -> Outcome {
        context.emit(None, "version", context.version().to_string())
    }

    fn snapshot(&self, file: &mut dyn Write) -> Outcome {
        write!(file, "{}", self.total + self.bumps.get())?;
        std::io::copy(&mut std::io::repeat(b' ').take(self.padding), file)?;
        Ok(())
    }

    fn restore(&mut self, file: &mut dyn BufRead) -> Outcome {
        let head = std::io::read_to_string((&mut *file).take(32))?;
        self.total = head.trim_end().parse()?;
        self.padding = head.matches(' ').count() as u64 + std::io::copy(file, &mut std::io::sink())?;
        Ok(())
    }
}

impl<const VERSION: u64> QueryHandler for Tally<VERSION> {
    fn query(&self, request: &[u8], user: u32, answer: &mut Vec<u8>) -> Outcome {
        let (verb, rest) = text(request).split_once(' ').unwrap_or((text(request), ""));
        self.bumps.set(self.bumps.get() + u64::from(verb == "bump"));
        match verb {
            "total" | "bump" => write!(answer, "{}", self.total + self.bumps.get())?,
            "echo" => answer.extend(rest.bytes()),
            "zeros" => answer.resize(rest.parse()?, b'0'),
            "who" => write!(answer, "{user}")?,
            "crash" => std::panic::resume_unwind(Box::new("on purpose")),
            _ => return Err("unknown verb".into()),
        }
        Ok(())
    }
}

thread_local!(static ALLOCATIONS: Cell<u64> = const { Cell::new(0) });

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

// SAFETY: it only counts the calls of the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { System.dealloc(memory, layout) }
    }
}

static HEARD: Mutex<(Role, bool)> = Mutex::new((Role::Loading, false));

struct Serving {
    read: Box<dyn Fn(Duration) -> Result<u64>>,
    stop: Box<dyn Fn()>,
    thread: JoinHandle<Result<()>>,
}

fn serve<const VERSION: u64>(client: Client, name: &str) -> Result<Serving> {
    let server = client.server_with_queries(name, Tally::<VERSION>::default)?;
    let (reader, stopper) = (server.remote(), server.remote());
    *HEARD.lock().unwrap() = (Role::Loading, false);
    let listener = |news| match news {
        News::Role(role) => HEARD.lock().unwrap().0 = role,
        other => HEARD.lock().unwrap().1 = other == News::Connection(true),
    };
    Ok(Serving {
        read: Box::new(move |timeout| reader.read(timeout, |tally| tally.total)),
        stop: Box::new(move || stopper.stop()),
        thread: thread::spawn(move || server.run_with(listener)),
    })
}

fn serve_version(client: Client, name: &str, version: &str) -> Result<Serving> {
    if version == "1" { serve::<1>(client, name) } else { serve::<2>(client, name) }
}

fn pipeline(caller: &mut Caller, count: usize, value: &str) -> Result<String> {
    let (mut replies, mut sent, mut ended) = (String::with_capacity(24 * count), 0, 0);
    let allocations = ALLOCATIONS.get();
    while ended < count {
        let fill = |room: &mut [u8]| room.copy_from_slice(value.as_bytes());
        if sent < count
            && (if sent % 2 == 0 { caller.offer(value) } else { caller.claim(value.len(), fill) })?.is_some()
        {
            sent += 1;
        } else if let Some(Received::Reply(_, reply)) = caller.poll(Duration::from_millis(10))? {
            replies.extend([text(reply?), " "]);
            ended += 1;
        }
    }
    assert_eq!(ALLOCATIONS.get(), allocations, "commands and replies must allocate nothing");
    Ok(replies)
}

/// The words of an `open`.
struct Route(Vec<String>);

impl Route {
    fn option(&self, name: &str) -> Option<&str> {
        let mut pairs = self.0[6..].iter().map(|word| word.split_once('=').unwrap_or((word, "")));
        pairs.find(|pair| pair.0 == name).map(|pair| pair.1)
    }

    fn attach(&self) -> Result<Client> {
        Options { socket: Some(self.0[1].clone().into()), ..Default::default() }.attach()
    }

    fn gateways(&self) -> Option<Gateways<'_>> {
        let mut gateways = Gateways::new(self.option("gateways")?);
        gateways =
            self.option("user").zip(self.option("password")).map_or(gateways, |login| gateways.login(login.0, login.1));
        gateways = self.option("ca").map_or(gateways, |path| gateways.ca_file(path));
        Some(self.option("tls").map_or(gateways, |_| gateways.tls()))
    }

    fn sessions(&self, options: CallerOptions) -> Result<SharedSessions> {
        let sessions = match self.gateways() {
            Some(gateways) => gateways.sessions(&self.0[2], options)?,
            None if self.option("direct").is_some() => self.attach()?.sessions_direct(&self.0[2], options)?,
            None => self.attach()?.sessions(&self.0[2], options)?,
        };
        sessions.share(|_| ())
    }

    fn open(&self, options: CallerOptions) -> Result<Caller> {
        let (name, is_for_queries) = (&self.0[2], self.option("queries").is_some());
        let Some(gateways) = self.gateways() else {
            let client = self.attach()?;
            return match (is_for_queries, self.option("direct")) {
                (true, _) => client.service_for_queries(name, options),
                (_, Some(_)) => client.service_direct(name, options),
                _ => client.service(name, options),
            };
        };
        if is_for_queries { gateways.service_for_queries(name, options) } else { gateways.service(name, options) }
    }
}

fn queries(caller: &mut Caller, count: usize, request: &str) -> Result<String> {
    let (mut answers, mut sent) = (Vec::new(), 0);
    while answers.len() < count {
        if sent < count && caller.offer_query(request)?.is_some() {
            sent += 1;
        } else if let Some(Received::Answer(_, answer)) = caller.poll(Duration::from_millis(10))? {
            answers.push(answer.map(|bytes| format!("{} ", text(bytes))));
        }
    }
    answers.into_iter().collect()
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

fn together(route: &Route, count: u64, start: impl Fn(&SharedCaller) -> Call) -> Result<String> {
    let caller = route.open(CallerOptions { in_flight_max: 8, ..Default::default() })?.share(|_| ());
    let mut calls: Vec<_> = (0..count).map(|_| start(&caller)).collect();
    let (mut replies, waker) = (calls.remove(0).wait()?, Waker::from(Arc::new(Unpark(thread::current()))));
    let mut all = pin!(async {
        for call in calls {
            replies.push(b' ');
            replies.extend(call.await?);
        }
        Ok(text(&replies).into())
    });
    loop {
        match all.as_mut().poll(&mut std::task::Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => thread::park(),
        }
    }
}

fn before((route, caller): &mut (Route, Caller), deadline_ns: u64, way: &str, value: &str) -> Result<String> {
    if way == "call" {
        return Ok(text(caller.call_before(deadline_ns, value)?).into());
    } else if way == "future" {
        let shared = route.open(CallerOptions::default())?.share(|_| ());
        return Ok(text(&shared.call_before(deadline_ns, value).wait()?).into());
    }
    caller.offer_before(deadline_ns, value)?.unwrap();
    loop {
        if let Some(Received::Reply(_, reply)) = caller.poll(Duration::MAX)? {
            return Ok(text(reply?).into());
        }
    }
}

fn describe(event: EventRecord) -> String {
    let EventRecord { offset, time_ns, command_offset, .. } = event;
    let (session, key, value) = (event.session.unwrap_or(0), event.key.map_or("-", text), text(event.value));
    format!("{offset}/{time_ns}/{session}/{command_offset}/{key}={value} ")
}

fn events(client: &Client, name: &str, start: &str, follows: bool) -> Result<EventReader> {
    if let Some(digits) = start.strip_prefix('#') {
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        let saved: Vec<u8> = (0..digits.len()).step_by(2).map(byte).collect();
        return if follows { client.follow_events_at(name, &saved) } else { client.events_at(name, &saved) };
    }
    let start = start.parse().map_or(if start == "end" { Start::End } else { Start::First }, Start::Offset);
    if follows { client.follow_events(name, start) } else { client.events(name, start) }
}

/// Takes a batch first and leaves its items, which must not move the bookmark.
fn bookmark(reader: &mut EventReader) -> Result<String> {
    reader.batch(100).wait()?;
    Ok(reader.bookmark()?.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat())
}

fn take(reader: &mut EventReader, count: usize) -> Result<String> {
    let mut words = Vec::new();
    while words.len() < count {
        let Some(batch) = reader.batch(1).wait()? else { break };
        for event in batch {
            words.push(describe(event?));
        }
    }
    Ok(format!("{}{}", words.concat(), reader.next_offset()))
}

fn take_in_group(client: &Client, name: &str, group: &str, count: usize) -> Result<String> {
    let topic = client.topic(&format!("{name}.out")).wait()?;
    let (mut member, mut words) = (topic.join(group, Start::First, Duration::from_secs(10)).wait()?, Vec::new());
    while words.len() < count {
        words.extend(EventRecord::of(member.record().wait()?.unwrap())?.map(describe));
    }
    member.commit().wait()?;
    Ok(words.concat())
}

/// One of many sessions, the replies that `ended` has taken, and the calls behind them.
struct Added(SharedSession, Vec<Result<Vec<u8>>>, Vec<Call>);

fn add(sessions: &SharedSessions, added: &mut HashMap<u64, Added>, words: &[&str]) -> Result<String> {
    let open = |word: &&str| {
        let (label, login) = word.split_once(':').unwrap_or((word, ""));
        let options = SessionOptions::new(label);
        sessions.open(login.split_once(':').map_or(options, |(user, password)| options.login(user, password)))
    };
    let mut ids = String::new();
    for opening in words.iter().map(open).collect::<Vec<_>>() {
        let session = opening.wait()?;
        ids += &format!("{} ", session.id());
        added.insert(session.id(), Added(session, Vec::new(), Vec::new()));
    }
    Ok(ids)
}

fn on(Added(session, ended, started): &mut Added, verb: &str, words: &[&str]) -> Result<String> {
    let count = || words[0].parse::<usize>().unwrap();
    let word = |reply: Result<Vec<u8>>| Ok(format!("{} ", text(&reply?)));
    match verb {
        "call" => return word(session.call(words.join(" ")).wait()),
        "query" => return word(session.query(words.join(" ")).wait()),
        "start" => (0..count()).for_each(|_| {
            started.push(session.call(format!("{}{}", words[1..].join(" "), ended.len() + started.len())));
        }),
        "ended" => {
            let mut context = std::task::Context::from_waker(Waker::noop());
            while let Some(Poll::Ready(reply)) = started.first_mut().map(|call| pin!(call).poll(&mut context)) {
                ended.push(reply);
                drop(started.remove(0));
            }
            return Ok(ended.len().to_string());
        }
        "finish" => return ended.drain(..).chain(started.drain(..).map(Call::wait)).map(word).collect(),
        "hear" => {
            let next = || session.next_event().wait().map(|event| [&event.key[..], b"=", &event.value].concat());
            return (0..count()).map(|_| word(next())).collect();
        }
        _ => session.close().wait()?,
    }
    Ok(String::new())
}

#[derive(Default)]
struct Driver {
    sessions: Option<SharedSessions>,
    added: HashMap<u64, Added>,
    reading: Option<(EventReader, Client)>,
    serving: Option<Serving>,
    calling: Option<(Route, Caller)>,
    harness: Option<Harness<Tally<2>>>,
}

impl Driver {
    fn run(&mut self, words: &[&str]) -> Result<String> {
        let number = |index: usize| words[index].parse::<u64>().unwrap();
        let (time, rest) = (|index| Duration::from_millis(number(index)), |index: usize| words[index..].join(" "));
        let attach = || Options { socket: Some(words[1].into()), ..Default::default() }.attach();
        let link = |is_up| if is_up { "up" } else { "down" };
        match (words[0], &mut self.calling, &mut self.harness) {
            ("serve", ..) => self.serving = Some(serve_version(attach()?, words[2], words[3])?),
            ("role", ..) => {
                let (role, is_up) = *HEARD.lock().unwrap();
                return Ok(format!("{role:?} {}", link(is_up)).to_lowercase());
            }
            ("read", ..) => return Ok((self.serving.as_ref().unwrap().read)(time(1))?.to_string()),
            ("stop" | "ended", ..) => {
                let serving = self.serving.take().ok_or(Code::CLOSED)?;
                (words[0] == "stop").then(serving.stop);
                serving.thread.join().unwrap()?;
            }
            ("add", ..) => return add(self.sessions.as_ref().unwrap(), &mut self.added, &words[1..]),
            ("on", ..) => return on(self.added.get_mut(&number(1)).unwrap(), words[2], &words[3..]),
            ("close-sessions", ..) => self.sessions = None,
            ("open" | "sessions", ..) => {
                let route = Route(words.iter().map(|word| word.to_string()).collect());
                let (label, timeout, session_timeout) = (words[3], time(4), time(5));
                let options = CallerOptions { label, timeout, session_timeout, in_flight_max: 256, events: true };
                if words[0] == "sessions" {
                    self.sessions = Some(route.sessions(options)?);
                    return Ok(String::new());
                }
                let caller = route.open(options)?;
                return Ok(self.calling.insert((route, caller)).1.session().to_string());
            }
            ("call", Some((.., caller)), _) => return Ok(text(caller.call(rest(1))?).into()),
            ("pipeline", Some((.., caller)), _) => return pipeline(caller, number(1) as usize, &rest(2)),
            ("together", Some((route, _)), _) => return together(route, number(1), |caller| caller.call(rest(2))),
            ("query", Some((.., caller)), _) => return Ok(text(caller.query(rest(1))?).into()),
            ("queries", Some((route, _)), _) if words[2] == "future" => {
                return together(route, number(1), |caller| caller.query(rest(3)));
            }
            ("queries", Some((.., caller)), _) => return queries(caller, number(1) as usize, &rest(3)),
            ("test-query", _, Some(unit)) => return Ok(text(&unit.query(number(1) as u32, rest(2))?).into()),
            ("hear", Some((.., caller)), _) => {
                return Ok(match caller.poll(Duration::MAX) {
                    Ok(Some(Received::Event(key, value))) => format!("{}={}", text(key), text(value)),
                    Ok(Some(Received::Connection(is_up))) => link(is_up).into(),
                    Err(error) if error.is(Code::SESSION_ENDED) => "ended".into(),
                    other => panic!("{other:?}"),
                });
            }
            ("close", Some((.., caller)), _) => caller.close()?,
            ("before", Some(calling), _) => return before(calling, number(1), words[2], &rest(3)),
            ("events", ..) => {
                let client = attach()?;
                let reader = events(&client, words[2], words[3], words[4] == "follow")?;
                return Ok(self.reading.insert((reader, client)).0.next_offset().to_string());
            }
            ("bookmark", ..) => return bookmark(&mut self.reading.as_mut().unwrap().0),
            ("take", ..) => return take(&mut self.reading.as_mut().unwrap().0, number(1) as usize),
            ("take-in-group", ..) => return take_in_group(&attach()?, words[2], words[3], number(4) as usize),
            ("test", ..) => self.harness.insert(Harness::new(Tally::default)?).time_ns = number(1),
            ("test-call", _, Some(unit)) => return Ok(text(&unit.call(Some(number(1)), rest(2))?).into()),
            ("test-advance", _, Some(unit)) => unit.advance(time(1))?,
            ("test-open", _, Some(unit)) => return Ok(unit.open_session(words[1], number(2) as u32)?.to_string()),
            ("test-before", _, Some(unit)) => return Ok(text(&unit.call_before(number(2), number(1), rest(3))?).into()),
            ("test-close", _, Some(unit)) if words[2] == "operator" => unit.close_as_operator(number(1))?,
            ("test-close", _, Some(unit)) => unit.close_session(number(1), words[2] == "expired")?,
            ("test-upgrade", _, Some(unit)) => unit.upgrade(number(1))?,
            ("test-events", _, Some(unit)) => {
                return Ok(unit
                    .events
                    .drain(..)
                    .map(|event| [text(&event.key), "=", text(&event.value), " "].concat())
                    .collect());
            }
            _ => panic!("{words:?}"),
        }
        Ok(String::new())
    }
}

fn main() -> Result<()> {
    if let [_, name, version] = &std::env::args().collect::<Vec<_>>()[..] {
        return serve_version(leat::attach()?, name, version)?.thread.join().unwrap();
    }
    let mut driver = Driver::default();
    for line in std::io::stdin().lines() {
        match driver.run(&line.unwrap().split(' ').collect::<Vec<_>>()) {
            Ok(words) => println!("ok {words}"),
            Err(Error::Failed { code, detail, explanation }) => println!("error {code:?} no {detail} {explanation}"),
            Err(Error::OutcomeUnknown(code)) => println!("error {code:?} unknown 0"),
        }
    }
    Ok(())
}
