//! The grid: a matrix with frozen headers that scrolls in both directions.
