ALTER TABLE account ALTER balance TYPE bigint;
UPDATE account SET balance = balance + 1;
