CREATE TABLE account (id int PRIMARY KEY, name varchar(20) NOT NULL, balance int NOT NULL);
INSERT INTO account VALUES (1, 'first', 10), (2, 'second', 20);
