# SPDX-License-Identifier: Apache-2.0
"""SQLAlchemy and Alembic against leat-sql. Usage: alchemy.py PORT"""
import datetime
import sys
from decimal import Decimal

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import orm

FIRST_DAY = datetime.datetime(2024, 2, 29, 1, 2, 3)


class Base(orm.DeclarativeBase):
    pass


class Author(Base):
    __tablename__ = "writers"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String(80), nullable=False, unique=True)
    books = orm.relationship("Book", cascade="all, delete-orphan")


class Book(Base):
    __tablename__ = "books"
    id = sa.Column(sa.Integer, primary_key=True)
    author_id = sa.Column(sa.ForeignKey("writers.id", name="by_author", ondelete="CASCADE"), index=True)
    cost = sa.Column(sa.Numeric(20, 4))
    facts = sa.Column(sa.JSON)
    printed = sa.Column(sa.DateTime)
    state = sa.Column(sa.Enum("new", "sold"), nullable=False, server_default="new")


def first_migration(op):
    op.create_table("authors", sa.Column("id", sa.Integer, primary_key=True),
                    sa.Column("name", sa.String(40), nullable=False, unique=True))
    op.create_table("books", sa.Column("id", sa.Integer, primary_key=True),
                    sa.Column("author_id", sa.Integer, index=True), sa.Column("price", sa.Numeric(8, 2)),
                    sa.Column("facts", sa.JSON), sa.Column("unused", sa.Text), sa.Column("printed", sa.DateTime),
                    sa.ForeignKeyConstraint(["author_id"], ["authors.id"], name="by_author", ondelete="CASCADE"))
    op.execute("INSERT INTO authors (name) VALUES ('Ann')")
    op.execute("INSERT INTO books (author_id, price) VALUES (1, 0.10)")


def second_migration(op):
    op.rename_table("authors", "writers")
    op.alter_column("writers", "name", type_=sa.String(80), existing_nullable=False)
    op.alter_column("books", "price", new_column_name="cost", type_=sa.Numeric(20, 4))
    op.drop_column("books", "unused")
    op.add_column("books", sa.Column("state", sa.Enum("new", "sold"), nullable=False, server_default="new"))
    op.create_check_constraint("is_priced", "books", "cost >= 0")


def reflect(connection):
    assert compare_metadata(MigrationContext.configure(connection), Base.metadata) == []
    inspector = sa.inspect(connection)
    assert inspector.get_table_names() == ["books", "writers"]
    assert [key["referred_table"] for key in inspector.get_foreign_keys("books")] == ["writers"]
    assert [check["name"] for check in inspector.get_check_constraints("books")] == ["is_priced"]
    assert isinstance(sa.Table("books", sa.MetaData(), autoload_with=connection).c.facts.type, sa.JSON)


def use(session):
    session.add(Author(name="Zoë", books=[Book(cost=Decimal("1234567890123456.7891"), printed=FIRST_DAY,
                                               facts={"pages": 120, "tags": ["a", "b"]})]))
    session.commit()
    assert session.scalar(sa.select(sa.func.sum(Book.cost))) == Decimal("1234567890123456.8891")
    book = session.scalars(sa.select(Book).where(Book.facts["pages"].as_integer() > 100).with_for_update()).one()
    assert (book.printed, book.state, book.facts["tags"]) == (FIRST_DAY, "new", ["a", "b"])
    assert session.scalar(sa.select(Book.facts[("tags", 1)].as_string()).where(Book.id == book.id)) == "b"
    book.state = "sold"
    try:
        with session.begin_nested():
            session.add(Author(name="ZOE"))
        raise AssertionError("a duplicate name was stored")
    except sa.exc.IntegrityError:
        session.delete(session.get(Author, 1))
    session.commit()
    assert session.execute(sa.select(Author.name, Book.state).join(Book)).all() == [("Zoë", "sold")]


def main():
    engine = sa.create_engine(f"mysql+pymysql://root@127.0.0.1:{sys.argv[1]}/db")
    for migration in first_migration, second_migration:
        with engine.begin() as connection:
            migration(Operations(MigrationContext.configure(connection)))
    with engine.connect() as connection:
        reflect(connection)
    with orm.Session(engine) as session:
        use(session)
    Base.metadata.drop_all(engine)
    Base.metadata.create_all(engine)
    print("done")


main()
