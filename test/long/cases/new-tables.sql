-- Changes of a table that is new in its transaction have no undo of their own.

-- case: new-table-refers-to-a-later-key
create table p (id int primary key, code int); insert into p values (1, 1)
begin; create table c (id int, code int); create index on c (id); alter table p add unique (code)
alter table c add foreign key (code) references p (code); create index on c (code); rollback
B: insert into p values (2, 1); create table c (other text); select * from c

-- case: old-table-refers-to-a-new-one
create table c (id int primary key, p int)
begin; create table p (id int); alter table p add primary key (id); alter table c add foreign key (p) references p
alter table p rename id to n; alter table c drop constraint c_p_fkey; alter table p drop n; rollback
B: insert into c values (1, 1); create table p (other text); alter table c drop p

-- case: new-tables-and-savepoints
begin; create table t (id int, a int); create unique index on t (id)
savepoint s; create unique index on t (a); alter table t add b int; rollback to s; release s
alter table t add b text; insert into t values (1, 1, 'x'), (2, 1, 'y')
savepoint s; create table u (id int); alter table u add foreign key (id) references t (id); insert into u values (1); rollback to s
create table u (a text, b int); create index on u (a); release s; alter table u drop b; alter table u add b date; commit
B: insert into t values (1, 2)
B: delete from t where id = 1; insert into u values ('a', '2020-01-01'); select * from t, u

-- case: new-table-with-rows-and-other-names
create table t (old int); insert into t values (1)
begin; drop table t; create table t (a int not null, b int); alter table t alter a drop not null; insert into t values (null, 1), (null, 1)
create index on t (b); delete from t; alter table t rename to u; create table t (c int); create index on t (c); alter table u add d int; rollback
B: create table u (id int); select * from t
begin; create table v (a int); create index on v (a); insert into v values (1), (1); create unique index on v (a)
rollback; create table v (b int)

-- case: new-tables-refer-to-each-other
begin isolation level repeatable read; savepoint s; create table a (id int primary key, b int); create table b (id int primary key, a int)
alter table a add foreign key (b) references b; alter table b add foreign key (a) references a; select * from a; rollback to s
create table a (x int); create table b (y int); commit
B: select * from a, b

-- case: new-tables-get-columns-and-indexes
begin; create table a (x int); create index one on a (x)
B: create table b (x int); create index other on b (x) -- at once
alter table a add t text, add u int unique; create index on a (t); alter table a drop u, add u text unique; create index on a (lower(t), u)
create index on a using gin (to_tsvector('simple', t)); alter table a add n numeric unique; create unique index on a (lower(u)) where x > 0; commit
B: insert into a values (1, 'b', 'b'), (2, 'a', 'a'); select * from a order by t

-- case: new-column-with-a-key-in-a-large-table
create table p (id int primary key, name text unique); insert into p values (1, 'a'), (2, 'b')
create table c (id int primary key); insert into c select generate_series(1, 1100)
begin; alter table c add p int references p on delete cascade, add name text references p (name) on update cascade
update c set p = 1, name = 'b' where id < 3; create index on c (p); commit
B: update c set name = 'z' where id = 5
B: update p set name = 'c' where id = 2; select name from c where id = 1
B: delete from p where id = 1; select count(*) from c
alter table c add q int default 7 references p, alter q set default null
alter table c add q int generated always as (id) stored references p
alter table c add q int references p; drop index c_p_idx; alter table c alter q type bigint
B: select conname, convalidated from pg_constraint where conrelid = 'c'::regclass

-- case: same-index-name-on-two-nodes
create table c (id int primary key); insert into c values (1), (2), (3)
begin; create table a (x int); create index i on a (x)
B: do $$ begin create index if not exists i on c (id); exception when unique_violation then null; end $$
commit
select tablename from pg_indexes where indexname = 'i'
B: select * from a

-- case: same-index-name-second-is-new
create table c (id int primary key); insert into c values (1), (2), (3)
begin; create index i on c (id)
-- PostgreSQL reports the duplicate in its catalog, and a compute node the name.
B: do $$ begin create table a (x int); create index i on a (x); exception when unique_violation or duplicate_table then null; end $$
commit
select tablename from pg_indexes where indexname = 'i'
