-- case: summary-in-undone-savepoint
create table t (id int primary key, v int); insert into t values (1, 1), (2, 2)
begin isolation level serializable; savepoint s; update t set v = 5 where id = 1; select sum(v) from t
rollback to s; update t set v = 7 where id = 2
commit
select * from t order by id

-- case: update-then-caught-duplicate
create table t (id int primary key, v int); insert into t values (1, 1), (2, 2)
begin isolation level serializable
do $$ begin update t set v = 5 where id = 1; insert into t values (2, 0); exception when unique_violation then null; end $$
insert into t values (3, 3)
commit
select * from t order by id

-- case: undone-delete-then-duplicate
create table t (id int primary key, v int); insert into t values (1, 1), (2, 2)
begin isolation level serializable; select * from t order by id
savepoint s; delete from t where id = 1; insert into t values (3, 3); rollback to s
insert into t values (2, 0)
rollback

-- case: truncate-hides-phantom
create table t (id int primary key); create table y (id int primary key, n int); insert into t values (1); insert into y values (1, 0)
begin isolation level serializable; select count(*) from t; insert into t values (2); update y set n = 2 where id = 1
B: begin isolation level serializable; select n from y where id = 1; insert into t values (3); commit
do $$ begin truncate t; exception when serialization_failure then null; end $$
commit
select * from t order by id; select * from y

-- case: repeated-read-keeps-stale-list
create table t (id int primary key, v int); create table y (id int primary key, n int); insert into t values (1, 10), (2, 20); insert into y values (1, 0)
create function f() returns trigger language plpgsql as $$ declare s bigint; begin begin insert into t values (1, 0); select sum(v) into s from t; raise exception 'undo'; exception when raise_exception then null; end; select sum(v) into s from t; update y set n = s where id = 1; return null; end $$
create table go (id int primary key); create constraint trigger g after insert on go initially deferred for each row execute function f()
begin isolation level serializable; insert into go values (1)
B: begin isolation level serializable; select n from y where id = 1; delete from t where id = 1; commit
commit
select * from t order by id; select * from y

-- case: ddl-after-list-on-unwritten-shard
K: set kluster.default_shard = 1
create table a (id int primary key)
K: set kluster.default_shard = 2
create table b (id int primary key); insert into b values (1)
begin isolation level serializable; insert into a values (1); savepoint s; select count(*) from b; release s
create table c (id int primary key)
commit
select * from a

-- case: condition-fails-on-former-version
create table t (id int primary key, d int); insert into t values (1, 0), (2, 5)
begin isolation level serializable; update t set d = 1 where d = 0; select id from t where 10 / d > 1 order by id
insert into t values (3, 3)
commit
select * from t order by id

-- case: condition-overflows-on-deleted-row
create table t (id int primary key, v bigint); insert into t values (1, 9000000000000000000), (2, 5)
begin isolation level serializable; delete from t where id = 1; select count(*) from t where v * 2 > 1
update t set v = 6 where id = 2
commit
select * from t order by id

-- case: condition-fails-on-later-own-row
create table t (id int primary key, d int); insert into t values (1, 2), (2, 5)
begin isolation level serializable; select id from t where 10 / d > 1 order by id; insert into t values (3, 0)
commit
select * from t order by id

-- case: list-lock-behind-waiting-lock
create table t (id int primary key, v int); insert into t values (1, 1)
begin isolation level serializable; update t set v = 2 where id = 1; savepoint s; insert into t values (2, 2); rollback to s
B: begin; lock table t
commit
B: select * from t; commit

-- case: each-write-has-own-version
create table p (id int primary key, v int); create table c (p int references p on update cascade on delete set null, v int); insert into p select g, g from generate_series(1, 8) g; insert into c select g, g from generate_series(1, 8) g
begin isolation level serializable; select count(*) from p; select count(*) from c
update p set v = v where id = 1; update p set id = 20 where id = 2; delete from p where id = 3; insert into p values (4, 0), (30, 0) on conflict (id) do update set v = 0; insert into p values (5, 0) on conflict do nothing
select count(*) from p; select count(*) from c; insert into p values (3, 3); insert into c values (3, 3)
commit
select * from p order by id; select * from c order by v, p

-- case: lists-of-many-shapes
create table t (id int primary key, "a WHERE b" text, k int, a int[], j jsonb, d date); create index on t (k desc); create index on t using gin (a); create index on t using gin (j); insert into t select g, ' FROM `x'' ) LIMIT \', nullif(g % 5, 0), array[g, g + 1, 1], jsonb_build_object('k', g % 3), date '2020-01-01' + g from generate_series(1, 90) g
K: set kluster.small_table_rows = 0
analyze t; set enable_seqscan = off
begin isolation level serializable
select count(*) from t where "a WHERE b" = ' FROM `x'' ) LIMIT \'; select id from t where a && '{5,6,7}' order by id; select count(*) from t where j @> '{"k": 1}'; select k from t order by k desc limit 3 offset 17; select sum(k) from t having count(*) > 1; select extract(month from d), count(*) from t group by 1 order by 1; select distinct k from t order by k
select g, (select count(*) from t where k = g), (select id from t where k = g order by id limit 1) from generate_series(1, 6) g order by g
insert into t (id) values (200); update t set k = 9, a = '{6}' where id = 5
commit

-- case: mirror-joined-on-second-shard
K: set kluster.default_shard = 2
create table m (id int primary key, v int); create table t (id int primary key, m int); insert into m values (1, 1); insert into t values (1, 1)
K: alter table m set (shard = all)
begin isolation level serializable; select sum(v) from t join m on m.id = t.m
B: begin isolation level serializable; select count(*) from t; update m set v = 2
insert into t values (2, 1) -- at once
commit -- at once
B: commit
select * from m; select * from t order by id

-- case: key-share-after-earlier-update
create table p (id int primary key, v int); create table c (p int references p); insert into p values (1, 1)
begin isolation level repeatable read; select * from p
B: update p set v = 2
B: begin; select * from p for update
insert into c values (1)
B: commit
commit
select * from c

-- case: key-share-after-undone-delete
create table p (id int primary key, v int); insert into p values (1, 1), (2, 2)
begin isolation level repeatable read; select count(*) from p
B: update p set v = 5 where id = 2
B: begin; delete from p where id = 2
select * from p order by id for key share
B: rollback
commit

-- case: action-repeats-for-foreign-miss
create table p (id int primary key); create table c (id int primary key, p int references p on delete cascade, n int); create table q (id int primary key); insert into p values (1); insert into c values (1, 1, 0); insert into q values (1), (2)
create function f() returns trigger language plpgsql as $$ begin perform from q for update skip locked; update c set n = n + 1 where id = old.id; return null; end $$; create trigger f before delete on c for each row execute function f()
B: begin; select * from q where id = 1 for update
delete from p
B: commit
select * from c

-- case: action-repeats-after-deleted-child
create table p (id int primary key); create table c (id int primary key, p int default 1 references p on delete set default, n int); insert into p values (1); insert into c values (1, 1, 0), (2, 1, 0)
create function f() returns trigger language plpgsql as $$ begin new.n := old.n + 1; insert into p values (1) on conflict do nothing; return new; end $$; create trigger f before update on c for each row execute function f()
B: begin; delete from c where id = 2
delete from p
B: commit
select * from c

-- case: early-trigger-doubles-transition-row
create table p (id int primary key); create table c (id int primary key, p int references p); create table log (n bigint); insert into p values (1)
create function r() returns trigger language plpgsql as $$ begin return null; end $$; create function s() returns trigger language plpgsql as $$ begin insert into log select count(*) from added; return null; end $$
create trigger "Audit" after insert on c for each row execute function r(); create trigger s after insert on c referencing new table as added for each statement execute function s()
insert into c values (1, 1), (2, 1)
select * from log

-- case: check-before-lock-of-moving-row
create table t (id int primary key, v int check (v >= 0)); insert into t values (1, 0)
K: alter table t set (distribute_by = id, partitions = 8)
B: begin; update t set v = 5 where id = 1
update t set id = 3, v = v - 1 where id = 1
B: commit
select * from t

-- case: check-before-lock-calls-function-once
create sequence s; create function ok(int) returns bool language sql as $$ select nextval('s') > 0 $$; create table t (id int primary key, v int check (ok(v))); insert into t values (1, 1)
select nextval('s'); update t set v = v + 1; select currval('s')

-- case: check-before-lock-with-other-column-order
create table t (id int not null, s text not null, v int) partition by range (id); create table t1 (x int, v int, s text not null, id int not null); alter table t1 drop x; alter table t attach partition t1 for values from (0) to (10); create table t2 partition of t default; insert into t values (1, 'a', -1), (2, 'b', -1), (11, 'c', -1)
alter table t add check (v >= length(s)) not valid
update t set (v, s) = (select 5, 'xy') where id <> 2
select * from t order by id

-- case: duplicate-of-batch-is-swallowed-by-volatile
K: set kluster.default_shard = 1
create table t (id int primary key, v int); create table o (id int primary key); insert into t values (1, 1); insert into o values (1)
create function f(g int) returns int language plpgsql as $$ begin if g in (1001, 1500) then begin perform from o; exception when others then null; end; end if; return g; end $$
begin isolation level serializable; update t set v = 2 where id = 1
insert into t select g, f(g) from generate_series(1, 2500) g
commit
select count(*) from t
