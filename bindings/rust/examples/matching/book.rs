// SPDX-License-Identifier: Apache-2.0
//! An order book with price-time priority. It depends on nothing but the orders and their sequence.
use std::collections::{BTreeMap, HashSet};
use std::fmt::Write;

/// Further fills would not fit one batch of reports, so the order's rest is cancelled.
const FILLS_MAX: usize = 100;

#[derive(Default)]
pub struct Book {
    /// The id and the open quantity of buys and of sells, by rank and arrival. A buy's rank is its negated price.
    sides: [BTreeMap<(i64, usize), (u64, u32)>; 2],
    seen: HashSet<u64>,
}

/// The id, the side, the quantity and the rank.
fn parse(order: &[u8]) -> Option<(u64, usize, u32, i64)> {
    let words: Vec<&str> = std::str::from_utf8(order).ok()?.split_whitespace().collect();
    let [id, side, quantity, price] = words[..] else { return None };
    let (side, price) = (["buy", "sell"].iter().position(|&name| name == side)?, i64::from(price.parse::<u32>().ok()?));
    Some((id.parse().ok()?, side, quantity.parse().ok()?, if side == 0 { -price } else { price }))
}

impl Book {
    /// Executes `ID buy|sell QUANTITY PRICE`, and returns its report.
    pub fn execute(&mut self, order: &[u8]) -> String {
        let Some((id, side, mut open, rank)) = parse(order) else { return "rejected\n".into() };
        if !self.seen.insert(id) {
            return format!("{id} duplicate\n");
        }
        let mut report = id.to_string();
        for fills in 0.. {
            let best = self.sides[1 - side].first_entry();
            let Some(mut best) = best.filter(|best| open > 0 && best.key().0 + rank <= 0) else { break };
            if fills == FILLS_MAX {
                return format!("{report} cancelled {open}\n");
            }
            let (maker, quantity) = (best.get().0, best.get().1.min(open));
            let _ = write!(report, " {quantity}@{}/{maker}", best.key().0.abs());
            open -= quantity;
            best.get_mut().1 -= quantity;
            if best.get().1 == 0 {
                best.remove();
            }
        }
        if open > 0 {
            self.sides[side].insert((rank, self.seen.len()), (id, open));
        }
        format!("{report} open {open}\n")
    }
}
