"""eventsourcing: four users transfer between the same accounts, and repeat what meets a conflict."""
import os
import urllib.parse

from eventsourcing.application import Application
from eventsourcing.domain import Aggregate, event
from eventsourcing.persistence import IntegrityError
from four_users import together, url_of


class Account(Aggregate):
    def __init__(self):
        self.balance = 100

    @event("Booked")
    def book(self, amount):
        self.balance += amount


class Bank(Application):
    snapshotting_intervals = {Account: 10}


def bank_of(user):
    url = urllib.parse.urlsplit(url_of(user))
    login = {"HOST": url.hostname, "PORT": str(url.port), "DBNAME": url.path[1:], "USER": url.username}
    settings = {f"POSTGRES_{name}": value for name, value in (login | {"PASSWORD": os.environ["PGPASSWORD"]}).items()}
    return Bank({"PERSISTENCE_MODULE": "eventsourcing.postgres", "CREATE_TABLE": "n" if user >= 0 else "y", **settings})


def transfer(bank, payer, payee, amount):
    for _ in range(200):
        accounts = [bank.repository.get(payer), bank.repository.get(payee)]
        accounts[0].book(-amount)
        accounts[1].book(amount)
        try:
            return bank.save(*accounts)
        except IntegrityError:
            pass
    raise TimeoutError("the transfer has always met a conflict")


def work(user):
    bank = bank_of(user)
    ids = [one.originator_id for one in bank.recorder.select_notifications(1, 5)]
    for turn in range(12):
        transfer(bank, ids[(user + turn) % 5], ids[(user + turn + 2) % 5], turn)
    bank.close()


def main():
    bank = bank_of(-1)
    accounts = [Account() for _ in range(5)]
    bank.save(*accounts)
    together(work)
    print("result", [bank.repository.get(account.id).balance for account in accounts])
    print("result", len(bank.recorder.select_notifications(1, 1000)), len(list(bank.snapshots.get(accounts[0].id))))
    bank.close()


if __name__ == "__main__":
    # Events name their module, which must be the same in all processes.
    import accounts as module

    module.main()
