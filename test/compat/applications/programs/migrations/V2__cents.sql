-- Long enough for the other migrator to arrive, and wrong if it runs twice.
SELECT pg_sleep(1);
UPDATE account SET balance = balance * 100;
