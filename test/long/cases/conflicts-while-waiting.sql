-- case: action-waits-for-child-that-leaves
create table p (id int primary key); create table c (id int primary key, p int references p on update cascade); insert into p values (1), (2); insert into c values (1, 1)
B: begin; update c set p = 2
begin isolation level repeatable read; update p set id = 3 where id = 1
B: commit
commit
table p

-- case: check-waits-for-deleted-child
create table p (id int primary key); create table c (id int primary key, p int references p); insert into p values (1); insert into c values (1, 1)
B: begin; delete from c
begin isolation level repeatable read; delete from p
B: commit
commit
table p

-- case: action-after-own-changes-of-children
create table p (id int primary key); create table c (id int primary key, p int references p on update cascade on delete set null); insert into p values (1), (2); insert into c select g, 1 from generate_series(1, 5) g
begin isolation level repeatable read; delete from c where id in (1, 4); update c set p = 2 where id = 2; update c set id = 9 where id = 3; insert into c values (4, 1), (7, 1)
update p set id = 3 where id = 1; table c
delete from p where id = 3; commit
table c

-- case: duplicate-is-only-locked
create table t (a text, b date, code int unique, n int, primary key (a, b)); insert into t values ('x),(''', '2020-01-01', 1, 0)
create function fails(s text) returns text language plpgsql as $$ declare d text; begin execute s; return null; exception when unique_violation then get stacked diagnostics d = pg_exception_detail; return sqlerrm || d; end $$
B: begin; select * from t for update
insert into t values ('x),(''', '2020-01-01', 2, 0) -- at once
begin; insert into t values ('y', '2020-01-01', 3, 0)
select fails($$ insert into t values ('z', '2020-01-01', null, 0), ('x),(''', '2020-01-01', 4, 0) $$) -- at once
select fails($$ insert into t values ('v', '2020-01-01', 1, 0) on conflict (a, b) do update set n = 1 $$) -- at once
select fails($$ insert into t values ('x),(''', '2020-01-01', 8, 0) on conflict (code) do nothing $$) -- at once
commit
begin isolation level serializable; table t; insert into t values ('x),(''', '2020-01-01', 2, 0) -- at once
rollback
begin isolation level repeatable read; insert into t values ('x),(''', '2020-01-01', 2, 0) -- at once
rollback
B: commit
table t

-- case: duplicate-is-being-written
create table t (id int primary key, n int); insert into t values (1, 0), (2, 0)
B: begin; update t set n = 1 where id = 1; select * from t for update
insert into t values (1, 5), (2, 5)
B: select pg_sleep(0.8); delete from t; commit
table t

-- case: insert-into-table-newer-than-snapshot
create table t (id int primary key); create table u (id int primary key, n int)
begin isolation level repeatable read; table t
B: create table v (id int primary key); alter table u add m int
insert into v values (1); insert into u values (1, 1)
commit; table u; table v

-- case: new-orphan-beside-old-one
create table p (a int, b int, primary key (a, b)); create table c (id int, a int, b int); insert into c values (1, 9, 9), (2, 9, null)
alter table c add foreign key (a, b) references p match full deferrable not valid
insert into c values (3, 9, 9)
insert into c values (3, 9, null)
update c set b = 9 where id = 2
begin; set constraints all deferred; insert into c values (3, 9, 9); create table x (n int); savepoint s; delete from c where id = 3; create table y (n int); rollback to s
commit
table c

-- case: skipped-row-beside-old-orphan
create table p (id int primary key); create table c (id int primary key, p int, n int); insert into p values (1); insert into c values (1, 9, 0), (2, 9, 0)
alter table c add foreign key (p) references p not valid
insert into c values (1, 9, 1) on conflict do nothing
insert into c values (1, 9, 1), (3, 1, 1) on conflict (id) do nothing
insert into c values (1, 9, 2), (2, 9, 2), (4, 1, 2) on conflict (id) do update set n = excluded.n
table c

-- case: corrected-value-beside-old-orphan
create table p (id int primary key); create table c (id int primary key, p int); insert into p values (1); insert into c values (1, 9)
alter table c add foreign key (p) references p initially deferred not valid
begin; insert into c select 2, p from c; update c set p = 1 where id = 2; commit
table c

-- case: unrelated-ddl-checks-deferred-keys
create table p (id int primary key); create table c (p int references p initially deferred); insert into p values (1)
B: begin; select * from p for update
begin; insert into c values (1)
create temp table scratch (n int) -- at once
B: commit
commit

-- case: early-trigger-on-each-insert-path
create table p (id int primary key); create table c (id int primary key, p int references p); create table log (op text, id int)
K: alter table c set (distribute_by = id, partitions = 2)
create function r() returns trigger language plpgsql as $$ begin insert into p values (new.p) on conflict do nothing; insert into log values (tg_op, new.id); return null; end $$; create trigger "Audit" after insert or update on c for each row execute function r()
insert into c select g, g from generate_series(1, 4) g
insert into c values (1, 5), (6, 6) on conflict do nothing
insert into c values (2, 7), (8, 8) on conflict (id) do update set p = excluded.p
select * from log order by id, op; select * from c order by id

-- case: trigger-all-with-deferrable-key
create table t (id int unique deferrable)
alter table t disable trigger all
alter table t enable trigger all

-- case: keys-of-many-types-in-snapshot
create table "a (b" ("k,)" text, u uuid, f float8, d numeric(5,2), y bytea, doc jsonb, tags int[], primary key ("k,)", u, f, d, y)); create index on "a (b" using gin (tags); create table t (id bigint primary key)
K: alter table t set (distribute_by = id, partitions = 2)
begin isolation level repeatable read; insert into "a (b" select repeat('é''),', 300) || g, md5(g::text)::uuid, g / 3.0, g, '\x29', '{"a": ")"}', '{1,2}' from generate_series(1, 3) g
update "a (b" set "k,)" = "k,)" || 'x'; update "a (b" set d = d + 1; update "a (b" set f = f * 2, y = 'b'; update "a (b" set "k,)" = 'short ' where d = 2
insert into t values (1), (2), (3); update t set id = id + 10; savepoint s
update "a (b" set d = d + 999
rollback to s; update "a (b" set u = (select null::uuid)
rollback to s; commit
table t; select md5("k,)"), u, f, d, y from "a (b"
