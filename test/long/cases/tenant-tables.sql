-- case: tenant-tables-after
create table customer (id int primary key, code int unique)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int references customer on update cascade, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; end $$
create trigger t after insert or update on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-after-distributed
create table customer (id int primary key, code int unique)
K: alter table customer set (distribute_by = id, partitions = 2)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int references customer on update cascade, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; end $$
create trigger t after insert or update on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-after-mirrored
create table customer (id int primary key, code int unique)
K: alter table customer set (shard = all)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; end $$
create trigger t after insert or update on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-after-with-handler
create table customer (id int primary key, code int unique)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; exception when division_by_zero then return new; end $$
create trigger t after insert or update on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-before
create table customer (id int primary key, code int unique)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; end $$
create trigger t before insert on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-before-distributed
create table customer (id int primary key, code int unique)
K: alter table customer set (distribute_by = id, partitions = 2)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; end $$
create trigger t before insert on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-before-with-handler
create table customer (id int primary key, code int unique)
create function provision() returns trigger language plpgsql as $$ begin execute format('create schema s%1$s; create table s%1$s.data (id serial primary key, owner int, name text)', new.id); execute format('insert into s%1$s.data (owner, name) values (%1$s, ''x'')', new.id); execute format('alter table s%1$s.data add n int default 7; create unique index on s%1$s.data (lower(name))', new.id); perform 1 / (new.id - 9); return new; exception when others then return new; end $$
create trigger t before insert on customer for each row execute function provision()
insert into customer values (1, 1), (2, 2) returning id
insert into customer values (3, 3), (9, 9)
insert into customer values (4, 4), (5, 4), (6, 6)
begin; insert into customer values (7, 7); savepoint a; insert into customer values (8, 8); rollback to a; commit
insert into customer values (10, 1), (11, 11), (13, 11) on conflict do nothing
B: update customer set id = 12 where id = 2
B: select * from customer
B: select nspname from pg_namespace where nspname ~ '^s[0-9]'
select * from s2.data union all select * from s7.data

-- case: tenant-tables-in-a-snapshot
create table customer (id int primary key); create table price (n int primary key); insert into price values (1), (2)
create function provision() returns trigger language plpgsql as $$ declare one record; begin for one in select id from added order by 1 loop execute format('create table data%1$s as table price; alter table data%1$s add primary key (n)', one.id); end loop; return null; end $$
create trigger t after insert on customer referencing new table as added execute function provision()
begin isolation level repeatable read; insert into customer select n from price; select * from data2; rollback
B: select count(*), to_regclass('data1') from customer
begin isolation level serializable; with new as (insert into customer select n from price returning id) select count(*) from new; commit
B: select * from customer, data2

-- case: trigger-insert-values-through-view
K: set kluster.default_shard = 1
create function provide() returns trigger language plpgsql as $$ begin execute format('create table d%1$s (n int); insert into d%1$s values (1); create index on d%1$s (n)', new.id); return new; end $$
create table c (id int primary key); create trigger t before insert on c for each row execute function provide(); create view v as table c
insert into v values (1)
B: table c

-- case: trigger-stable-function-in-values-is-refused
K: set kluster.default_shard = 1
create function provide() returns trigger language plpgsql as $$ begin execute format('create table d%1$s (n int); insert into d%1$s values (1); create index on d%1$s (n)', new.id); return new; end $$
create table c (id int primary key, seen bigint); create trigger t before insert on c for each row execute function provide()
create function seen() returns bigint stable language plpgsql as $$ begin return (select count(*) from c); end $$
K: do $$ begin execute 'insert into c values (1, seen()), (2, seen()), (3, seen()) returning id, seen, seen()'; raise 'accepted'; exception when sqlstate '0A000' then null; end $$
B: table c

-- case: trigger-stable-policy-is-refused
K: set kluster.default_shard = 1
create function provide() returns trigger language plpgsql as $$ begin execute format('create table d%1$s (n int); insert into d%1$s values (1); create index on d%1$s (n)', new.id); return new; end $$
create table c (id int primary key); create trigger t before insert on c for each row execute function provide()
create function is_first() returns bool stable language plpgsql as $$ begin return not exists (select from c); end $$
alter table c enable row level security, force row level security; create policy p on c using (true) with check (is_first())
K: do $$ begin execute 'insert into c values (1), (2), (3)'; raise 'accepted'; exception when sqlstate '0A000' then null; end $$
B: table c

-- case: trigger-stable-after-trigger-is-refused
K: set kluster.default_shard = 1
create function provide() returns trigger language plpgsql as $$ begin execute format('create table d%1$s (n int); insert into d%1$s values (1); create index on d%1$s (n)', new.id); return new; end $$
create table c (id int primary key, n int); insert into c values (1, 0)
create function old_value() returns trigger stable language plpgsql as $$ begin perform set_config('rv.seen', (select n::text from c), false); return null; end $$
create trigger a after update on c for each row execute function provide(); create trigger b after update on c for each row execute function old_value()
K: do $$ begin execute 'update c set n = 1'; raise 'accepted'; exception when sqlstate '0A000' then null; end $$
B: table c

-- case: trigger-under-reading-select-is-refused
K: set kluster.default_shard = 1
create function provide() returns trigger language plpgsql as $$ begin execute format('create table d%1$s (n int); insert into d%1$s values (1); create index on d%1$s (n)', new.id); return new; end $$
create table c (id int primary key); create trigger t after insert on c for each row execute function provide()
create function sign_up(n int) returns int language plpgsql as $$ begin insert into c values (n); return n; end $$
K: do $$ begin execute 'select sign_up(g), (select count(*) from c where id <= g) from generate_series(1, 2) g'; raise 'accepted'; exception when sqlstate '0A000' then null; end $$
B: table c

-- case: trigger-swaps-own-columns-is-refused
create table c (id int primary key, a int, b int)
create function f() returns trigger language plpgsql as $$ begin if new.id = 2 then perform from c; alter table c rename a to x; alter table c rename b to a; alter table c rename x to b; end if; return new; end $$; create trigger t before insert on c for each row execute function f()
K: do $$ begin execute 'insert into c values (1, 10, 100), (2, 20, 200), (3, 30, 300)'; raise 'accepted'; exception when sqlstate '55006' then null; end $$
B: table c

-- case: trigger-rotates-own-table-is-refused
K: set kluster.default_shard = 1
create table c (id int primary key)
create function f() returns trigger language plpgsql as $$ begin if new.id = 2 then perform from c; alter table c rename to c_old; create table c (id int primary key); end if; return new; end $$; create trigger t before insert on c for each row execute function f()
K: do $$ begin execute 'insert into c values (1), (2), (3)'; raise 'accepted'; exception when sqlstate '55006' then null; end $$
B: table c

-- case: tenant-before-with-lookup-in-values
create table t (id int primary key, n int)
create table plan (id int primary key); insert into plan values (1)
create function f() returns trigger language plpgsql as $$ begin execute format('create table d%s (id int primary key, v text)', new.id); execute format('insert into d%s values (1, ''x'')', new.id); execute format('create index on d%s (lower(v))', new.id); return new; end $$; create trigger f before insert on t for each row execute function f()
insert into t values (1, (select min(id) from plan))
K: do $$ begin insert into t values (2, 2) on conflict (id) do update set n = excluded.n; raise 'accepted'; exception when sqlstate '55006' then null; end $$
create temp table tmp as select 3 id; insert into t select id from tmp
B: select relname from pg_class where relname ~ '^d[0-9]+$'
insert into t select id + 10, id from t
insert into plan select generate_series(2, 3000)
begin; insert into t select id + 100, id from plan where md5(id::text) < '003'; rollback
insert into t select id + 100, 1 / (id - 3) from plan where id < 4 order by id
insert into t select id + 100, id from plan where md5(id::text) < '003'
B: table t
B: select relname from pg_class where relname ~ '^d[0-9]+$'
