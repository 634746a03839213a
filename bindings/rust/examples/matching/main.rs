// SPDX-License-Identifier: Apache-2.0
//! A matching engine that fails over without losing or repeating an order. Run one beside each node.
//!
//!     leat log create orders && leat log create reports
//!     cargo run --example matching &
//!     printf '1 sell 10 99\n2 buy 4 100\n' | leat append --log orders
//!     leat tail --log reports
//!
//! Every engine executes every order, so all have the same book. The report of the order at offset N is appended
//! under the condition that it gets offset N. Two engines can therefore never both report an order, and an append with
//! an unknown outcome is safe to repeat. An engine stands by until a report is overdue.
#![forbid(unsafe_code)]
mod book;

use leat::{Code, Error, Log, Message, Reader, Start};
use std::time::Duration;

const OVERDUE: Duration = Duration::from_millis(200);

struct Publisher {
    log: Log,
    /// The log has at least this many reports.
    published: u64,
    /// A standby watches the active engine's reports.
    watch: Option<Reader>,
}

impl Publisher {
    /// Returns when the log has the reports, of which the first belongs at the offset `first`.
    fn publish(&mut self, first: u64, reports: &[Message]) -> leat::Result<()> {
        let end = first + reports.len() as u64;
        while self.published < end {
            if let Some(watch) = &mut self.watch {
                match watch.batch(1024).timeout(OVERDUE).wait().map(|batch| batch.map_or(0, |batch| batch.len())) {
                    Err(error) if error.is(Code::TIMEOUT) => {
                        println!("active at {}", self.published);
                        self.watch = None;
                    }
                    count => self.published += count? as u64,
                }
                continue;
            }
            match self.log.append_batch(Some(self.published), &reports[(self.published - first) as usize..]).wait() {
                Ok(_) => self.published = end,
                Err(Error::Failed { code: Code::CONDITION, detail, .. }) if detail > self.published => {
                    self.stand_by(detail)?
                }
                Err(Error::OutcomeUnknown(_) | Error::Failed { code: Code::TIMEOUT, .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn stand_by(&mut self, published: u64) -> leat::Result<()> {
        println!("standby at {published}");
        self.published = published;
        self.watch = Some(self.log.follow(Start::Offset(published)).timeout(Duration::MAX).wait()?);
        Ok(())
    }
}

fn main() -> leat::Result<()> {
    let client = leat::attach()?;
    let mut orders = client.log("orders").wait()?.follow(Start::Offset(0)).wait()?;
    let mut publisher = Publisher { log: client.log("reports").wait()?, published: 0, watch: None };
    publisher.stand_by(0)?;
    let (mut book, mut executed) = (book::Book::default(), 0);
    while let Some(batch) = orders.batch(128).wait()? {
        let reports: Vec<String> = batch.map(|order| book.execute(order.value())).collect();
        publisher.publish(executed, &reports.iter().map(Message::from).collect::<Vec<_>>())?;
        executed += reports.len() as u64;
    }
    Ok(())
}
