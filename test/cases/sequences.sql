-- case: identity-through-view
create role clerk; grant clerk to current_user
create table ticket(id int generated always as identity primary key, body text); create view api as select * from ticket; grant select, insert on api to clerk
set role clerk
insert into api(body) values ('x') returning id

-- case: truncate-cascade-restart-identity
create table post(id serial primary key); create table note(id serial, post int references post)
B: insert into note(post) values (null)
insert into note(post) values (null)
truncate post restart identity cascade
insert into note(post) select null from generate_series(1, 5)
B: insert into note(post) select null from generate_series(1, 5)
select count(*), count(distinct id), min(id) from note

-- case: sequence-last-value-in-subquery
create sequence old_no; create sequence new_no
select max(nextval('old_no')) from generate_series(1, 250)
B: select setval('new_no', (select last_value from old_no)) >= 250
B: select nextval('new_no') > 250

-- case: sequence-range-reserved-by-setval
create sequence s; create table seen(v bigint)
insert into seen values (nextval('s'))
B: insert into seen select nextval('s') from generate_series(1, 20)
select setval('s', nextval('s') + 49) > 0
insert into seen select nextval('s') from generate_series(1, 100)
select count(*), count(distinct v) from seen

-- case: sequences-of-one-name-in-one-migration
begin; create sequence doc_no; alter sequence doc_no rename to order_no; create sequence doc_no start 5000; commit
select nextval('order_no'), nextval('doc_no')
begin; create table kind(id serial primary key); insert into kind default values; drop table kind; create table kind(id serial primary key, name text); insert into kind(name) values ('a'); commit
select * from kind

-- case: serial-ids-in-order-over-two-nodes
create table attempt (id serial primary key, step int)
insert into attempt (step) values (1)
B:insert into attempt (step) values (2)
insert into attempt (step) values (3)
select step from attempt order by id

-- case: setval-by-application-role
create role clerk; grant clerk to current_user
create sequence s; grant all on sequence s to clerk
set role clerk; select setval('s', 500)
reset role
create view marker as select 1 as a
B: set statement_timeout = '15s'; select * from marker

-- case: setval-outlives-rollback
create sequence s
B: select nextval('s') from generate_series(1, 3)
begin; select setval('s', 500)
B: select nextval('s'), setval('s', 600) -- at once
rollback
B: select nextval('s')
select currval('s'), nextval('s'), lastval()

-- case: sequence-positions-and-caches
create sequence s; create sequence down increment -3; create sequence cached cache 10; create sequence late restart 7
prepare position as select last_value, is_called from s; execute position
B: select max(nextval('s')), min(nextval('down')), max(nextval('cached')), max(nextval('late')) from generate_series(1, 255)
execute position
select sequencename, cache_size, last_value from pg_sequences where schemaname = 'public' order by 1
select currval('s')
select max(nextval('s')), min(nextval('down')), max(nextval('cached')) from generate_series(1, 45)
B: alter sequence s increment 10; select nextval('s'), nextval('down'), nextval('cached')
select nextval('s'), (select last_value from s)
discard sequences; select lastval()

-- case: sequence-newer-than-snapshot
begin isolation level repeatable read; select 1
B: create sequence s; select nextval('s')
select nextval('s'); commit
begin; savepoint a; create sequence again; select nextval('again'); rollback to a; create sequence again; commit
B: select nextval('again')
select nextval('again')
