"""The parts of `bailiwick.sqlalchemy`."""
