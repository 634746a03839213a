// SPDX-License-Identifier: Apache-2.0
//! The driver of the shared scenarios (bindings/README.md).
#![forbid(unsafe_code)]
mod bench;
mod words;

use leat::{Client, Code, Error, Level, Log, Member, Message, Options, Reader, Result, Settings, Start, Stream, Topic};
use std::collections::HashMap;
use std::time::Duration;
use words::*;

#[derive(Default)]
struct Driver {
    client: Option<Client>,
    timeout: Duration,
    logs: HashMap<String, Log>,
    topics: HashMap<String, Topic>,
    readers: HashMap<String, Reader>,
    members: HashMap<String, Member>,
}

impl Driver {
    fn client(&self) -> &Client {
        self.client.as_ref().unwrap()
    }

    fn log(&mut self, name: &str) -> Result<Log> {
        if !self.logs.contains_key(name) {
            let log = self.client().log(name).timeout(self.timeout).wait()?;
            self.logs.insert(name.into(), log);
        }
        Ok(self.logs[name].clone())
    }

    fn topic(&mut self, name: &str) -> Result<Topic> {
        if !self.topics.contains_key(name) {
            let topic = self.client().topic(name).timeout(self.timeout).wait()?;
            self.topics.insert(name.into(), topic);
        }
        Ok(self.topics[name].clone())
    }

    fn stream(&mut self, kind: &str, name: &str) -> Result<Stream> {
        Ok(if kind == "log" { (*self.log(name)?).clone() } else { (*self.topic(name)?).clone() })
    }

    /// A closed feed is a dropped one, which Rust lets nobody use.
    fn member(&mut self, name: &str) -> Result<&mut Member> {
        self.members.get_mut(name).ok_or(Code::CLOSED.into())
    }

    fn read(&mut self, name: &str, count: u64) -> Result<String> {
        let (timeout, mut words) = (self.timeout, Vec::new());
        let reader = if let Some(reader) = self.readers.get_mut(name) { reader } else { self.member(name)? };
        while words.len() < count as usize {
            match reader.batch(count as u32 - words.len() as u32).timeout(timeout).wait() {
                Ok(Some(batch)) => words.extend(batch.map(show)),
                Err(error) if !error.is(Code::TIMEOUT) => return Err(error),
                _ => break,
            }
        }
        Ok(spaced(words))
    }

    fn step(&mut self, name: &str) -> Result<String> {
        let reader = self.readers.get_mut(name).unwrap();
        let word = match reader.record().wait() {
            Ok(record) => record.map_or("end".into(), |record| format!("{}/{}", record.partition(), record.offset())),
            Err(Error::Failed { code: Code::ROLLED_BACK, detail, .. }) => {
                format!("undo/{}/{detail}", reader.rolled_back_partition().unwrap())
            }
            Err(error) => return Err(error),
        };
        Ok(format!("{word} {}", hex(&reader.bookmark()?)))
    }

    fn commit(&mut self, feed: &str, items: &[&str]) -> Result<()> {
        let client = self.client().clone();
        let mut transaction = client.transaction();
        for item in items.iter().map(|item| item.split('/').collect::<Vec<_>>()) {
            if item[0] == "read" {
                match self.member(item[1])?.record().wait() {
                    Err(error) if !error.is(leat::Code::REVOKED) => return Err(error),
                    _ => continue,
                }
            }
            if item[0] == "expect" {
                transaction.expect(&self.log(item[1])?, number(item[2]));
                continue;
            }
            with_messages(&item[2..], &mut |messages| {
                transaction.append(&self.stream(item[0], item[1])?, messages[0]);
                Ok(String::new())
            })?;
        }
        match self.members.get_mut(feed) {
            Some(member) => transaction.commit_with(member).timeout(self.timeout).wait(),
            None => transaction.commit().timeout(self.timeout).wait(),
        }
    }

    fn append(&mut self, command: &str, w: &[&str], messages: &[Message]) -> Result<String> {
        let timeout = self.timeout;
        if command == "produce" {
            let position = self.topic(w[0])?.append(messages[0]).timeout(timeout).wait()?;
            return Ok(format!("{} {}", position.partition, offset(position)));
        }
        if command == "batch" {
            return self.log(w[0])?.append_batch(w[1].parse().ok(), messages).timeout(timeout).wait().map(offset);
        }
        if command == "submit" {
            let log = self.log(w[0])?;
            messages.iter().try_for_each(|&message| log.submit(message).timeout(timeout).wait().map(drop))?;
            return Ok(String::new());
        }
        if command == "chain" {
            let (log, at) = (self.log(w[0])?, number(w[1]));
            let mut started = vec![log.submit_at(at, messages[0]).wait()];
            started.extend(messages[1..].iter().zip(at + 1..).map(|(&next, at)| log.submit_chained(at, next).wait()));
            return Ok(spaced(started.into_iter().map(|pending| outcome(pending.and_then(leat::Pending::wait)))));
        }
        let log = self.log(w[0])?.with_level(level(w[1]));
        if command == "pipeline" {
            let started: Vec<_> = messages.iter().map(|&message| log.submit(message).timeout(timeout).wait()).collect();
            return Ok(spaced(started.into_iter().map(|pending| outcome(pending.and_then(leat::Pending::wait)))));
        }
        match w[2].parse() {
            Ok(at) => log.append_at(at, messages[0]).timeout(timeout).wait().map(offset),
            _ => log.append(messages[0]).timeout(timeout).wait().map(offset),
        }
    }

    /// The commands without an answer.
    fn act(&mut self, command: &str, w: &[&str]) -> Result<()> {
        let (timeout, settings) = (self.timeout, Settings { accepts_replicated: true, ..Settings::default() });
        match command {
            "flush" => self.client().flush().timeout(timeout).wait()?,
            "timeout" => self.timeout = Duration::from_millis(number(w[0])),
            "create-log" => self.client().create_log(w[0], settings).timeout(timeout).wait()?,
            "delete-log" => self.client().delete_log(w[0]).timeout(timeout).wait()?,
            "create-topic" => {
                self.client().create_topic(w[0], number(w[1]) as u32, settings).timeout(timeout).wait()?
            }
            "delete-topic" => self.client().delete_topic(w[0]).timeout(timeout).wait()?,
            "grow-topic" => {
                self.client().grow_topic(w[0], number(w[1]) as u32).timeout(timeout).wait()?;
                self.topic(w[0])?.refresh().timeout(timeout).wait()?;
            }
            "fence" => _ = self.log(w[0])?.fence(number(w[1])).timeout(timeout).wait()?,
            "threads" => threads(&self.log(w[0])?, number(w[1]), number(w[2])),
            "commit" => self.commit(w[0], &w[1..])?,
            "open" => {
                let reader = match (self.stream(w[1], w[2])?, w[4], w[3].strip_prefix('#').and_then(unhex)) {
                    (stream, "follow", Some(saved)) => stream.follow_at(&saved).timeout(timeout).wait()?,
                    (stream, _, Some(saved)) => stream.read_at(&saved).timeout(timeout).wait()?,
                    (stream, "follow", None) => stream.follow(start(w[3])).timeout(timeout).wait()?,
                    (stream, _, None) => stream.read(start(w[3])).timeout(timeout).wait()?,
                };
                self.readers.insert(w[0].into(), reader);
            }
            "join" => {
                let lease = Duration::from_millis(number(w[3]));
                let member = self.topic(w[1])?.join(w[2], Start::First, lease).timeout(timeout).wait()?;
                self.members.insert(w[0].into(), member);
            }
            "commit-group" => self.member(w[0])?.commit().timeout(timeout).wait()?,
            "renew" => self.member(w[0])?.renew().timeout(timeout).wait()?,
            "rewind" => self.member(w[0])?.rewind()?,
            "close-feed" => drop((self.readers.remove(w[0]), self.members.remove(w[0]))),
            _ => panic!("unknown command {command}"),
        }
        Ok(())
    }

    fn run(&mut self, command: &str, w: &[&str]) -> Result<String> {
        let mut append = |messages: &[Message]| self.append(command, w, messages);
        match command {
            "append" | "produce" => with_messages(&w[w.len() - 1..], &mut append),
            "contact" => Ok(if self.client().is_in_contact() { "up" } else { "down" }.into()),
            "node" => Ok(if self.client().is_node_up() { "up" } else { "down" }.into()),
            "why" => self
                .run("end", w)
                .or_else(|error| if error.is(Code::TIMEOUT) { self.run("node", w) } else { Err(error) }),
            "submit" => with_messages(&w[1..], &mut append),
            "batch" | "pipeline" | "chain" => with_messages(&w[2..], &mut append),
            "attach" => {
                let client = Some(Options { socket: Some(w[0].into()), ..Options::default() }.attach()?);
                *self = Driver { client, timeout: self.timeout, ..Driver::default() };
                Ok(leat::library_version().into())
            }
            "logs" => self.client().logs().wait().map(spaced),
            "topics" => {
                Ok(spaced(self.client().topics().wait()?.iter().map(|(name, count)| format!("{name}:{count}"))))
            }
            "placement" => {
                let placement = self.client().placements().wait()?[w[0]].clone();
                Ok(format!("{} {}", placement.leader.unwrap_or(0), spaced(placement.replicas)))
            }
            "end" => Ok(self.log(w[0])?.end().timeout(self.timeout).wait()?.to_string()),
            "read" => self.read(w[0], number(w[1])),
            "step" => self.step(w[0]),
            "bookmark" if self.readers.contains_key(w[0]) => Ok(hex(&self.readers[w[0]].bookmark()?)),
            "bookmark" => Ok(hex(&self.member(w[0])?.bookmark()?)),
            "partitions" => self.member(w[0])?.partitions().map(spaced),
            "bench-append" => bench::append(&self.log(w[0])?, number(w[1]), number(w[2]), number(w[3])),
            "bench-read" => bench::read(&self.log(w[0])?, number(w[1]), number(w[2])),
            "bench-latency" => bench::latency(&self.log(w[0])?.with_level(Level::Replicated), number(w[1])),
            _ => self.act(command, w).map(|()| String::new()),
        }
    }
}

fn threads(log: &Log, threads: u64, count: u64) {
    std::thread::scope(|scope| {
        for thread in 0..threads {
            scope.spawn(move || (0..count).for_each(|i| _ = log.append(&format!("{thread}-{i}")).wait().unwrap()));
        }
    });
}

fn main() {
    let mut driver = Driver { timeout: Options::default().timeout, ..Driver::default() };
    for line in std::io::stdin().lines().map(std::io::Result::unwrap) {
        let words: Vec<&str> = line.split(' ').collect();
        if words[0] == "close" {
            match driver.client().close_within(driver.timeout) {
                Ok(()) => println!("ok"),
                Err(report) => println!("error {:?} unknown {}", report.code, report.count),
            }
            continue;
        }
        match driver.run(words[0], &words[1..]) {
            Ok(answer) => println!("ok {answer}"),
            Err(Error::Failed { code, detail, .. }) => println!("error {code:?} no {detail}"),
            Err(Error::OutcomeUnknown(code)) => println!("error {code:?} unknown 0"),
        }
    }
}
