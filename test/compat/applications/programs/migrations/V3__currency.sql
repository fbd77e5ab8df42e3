UPDATE account SET name = upper(name);
ALTER TABLE account ADD currency text NOT NULL DEFAULT 'EUR';
CREATE UNIQUE INDEX ON account (name);
