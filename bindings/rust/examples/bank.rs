// SPDX-License-Identifier: Apache-2.0
//! A bank transfer. Each account is a log, and its last record is its balance.
//!
//!     leat log create ann && echo 100 | leat append --log ann && leat log create bob
//!     cargo run --example bank ann bob 30
#![forbid(unsafe_code)]
use leat::{Code, Log, Start, Transaction};
use std::hash::{BuildHasher, RandomState};
use std::process::ExitCode;
use std::time::Duration;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Adds the new balance, on the condition that the account has not changed since it was read.
fn change(transaction: &mut Transaction, account: &Log, amount: i64) -> Result<u64> {
    let end = account.end().wait()?;
    let mut reader = account.read(Start::Offset(end.saturating_sub(1))).wait()?;
    let balance: u64 = match reader.record().wait()? {
        Some(record) => std::str::from_utf8(record.value())?.trim().parse()?,
        None => 0,
    };
    let balance = balance.checked_add_signed(amount).ok_or("insufficient funds")?;
    transaction.expect(account, end);
    transaction.append(account, &format!("{balance}\n"));
    Ok(balance)
}

fn transfer(from: &str, to: &str, amount: i64) -> Result<()> {
    let client = leat::attach()?;
    let (payer, payee) = (client.log(from).wait()?, client.log(to).wait()?);
    loop {
        let mut transaction = client.transaction();
        let (left, right) = (change(&mut transaction, &payer, -amount)?, change(&mut transaction, &payee, amount)?);
        match transaction.commit().wait() {
            // Another transfer came first.
            Err(error) if error.is(Code::CONDITION) || error.is(Code::CONFLICT) => {
                std::thread::sleep(Duration::from_micros(RandomState::new().hash_one(0) % 5000));
            }
            result => return Ok(result.map(|()| println!("{from} {left}, {to} {right}"))?),
        }
    }
}

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let amount = words.get(2).and_then(|word| word.parse().ok()).unwrap_or(0);
    if words.len() != 3 || words[0] == words[1] || amount <= 0 {
        eprintln!("usage: bank FROM TO AMOUNT, with two accounts and an amount above 0");
        return ExitCode::from(2);
    }
    let Err(error) = transfer(&words[0], &words[1], amount) else { return ExitCode::SUCCESS };
    match error.downcast_ref() {
        Some(leat::Error::OutcomeUnknown(_)) => eprintln!("bank: check the balances: {error}"),
        _ => eprintln!("bank: nothing was transferred: {error}"),
    }
    ExitCode::FAILURE
}
