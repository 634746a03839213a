# SPDX-License-Identifier: Apache-2.0
"""A plugin of pytest that tells SQLAlchemy's suite that no foreign key can refer to another database.

Otherwise the setup of all reflection tests creates such a key. The test that needs one is skipped.
"""


def pytest_collection():
    from sqlalchemy.testing import config, exclusions
    closed = exclusions.skip_if(lambda: True, "leat-sql does not support statements that use more than one database")
    type(config.requirements).cross_schema_fk_reflection = property(lambda _: closed)
