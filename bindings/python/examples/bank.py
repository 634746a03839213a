# SPDX-License-Identifier: Apache-2.0
"""A bank transfer. Each account is a log, and its last record is its balance.

    leat log create ann && echo 100 | leat append --log ann && leat log create bob
    python3 bank.py ann bob 30
"""
import random
import sys
import time

import leat


def change(transaction: leat.Transaction, account: leat.Log, amount: int) -> int:
    """Adds the new balance, on the condition that the account has not changed since it was read."""
    end = account.end()
    balance = amount + (int(next(account.read(end - 1)).value or 0) if end else 0)
    if balance < 0:
        raise ValueError("insufficient funds")
    transaction.expect(account, end)
    transaction.append(account, b"%d\n" % balance)
    return balance


def transfer(client: leat.Client, payer: leat.Log, payee: leat.Log, amount: int) -> tuple[int, int]:
    while True:
        try:
            with client.transaction() as transaction:
                return change(transaction, payer, -amount), change(transaction, payee, amount)
        except (leat.ConditionFailed, leat.Conflict):  # another transfer came first
            time.sleep(random.uniform(0, 0.005))


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[1] == sys.argv[2] or not sys.argv[3].isdecimal() or int(sys.argv[3]) == 0:
        print("usage: bank FROM TO AMOUNT, with two accounts and an amount above 0", file=sys.stderr)
        sys.exit(2)
    payer, payee, amount = sys.argv[1:]
    try:
        with leat.attach() as client:
            balances = transfer(client, client.log(payer), client.log(payee), int(amount))
    except leat.OutcomeUnknown as error:
        sys.exit(f"bank: the transfer happens wholly or not at all; check the balances: {error}")
    except (leat.Error, ValueError) as error:
        sys.exit(f"bank: nothing was transferred: {error}")
    print(f"{payer} {balances[0]}, {payee} {balances[1]}")


if __name__ == "__main__":
    main()
