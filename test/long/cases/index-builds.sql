-- Virtual sort keys through later DDL, and fills of index columns by all kinds of keys.

-- case: widen-varchar
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a varchar(800), n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
alter table t alter a type varchar(900)
alter table t alter a type varchar(2000)
alter table t alter a type text
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: partial-then-rebuild
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
create index j on t (lower(a)) where n = 2
K: reset kluster.small_table_rows
alter table t alter x type bigint
select id from t where n = 2 order by lower(a) limit 9
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: seventeenth-part-gets-layer
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (c0 int default 1, c1 int default 1, c2 int default 1, c3 int default 1, c4 int default 1, c5 int default 1, c6 int default 1, c7 int default 1, c8 int default 1, c9 int default 1, c10 int default 1, c11 int default 1, c12 int default 1, c13 int default 1, c14 int default 1, c15 int default 1, a text not null)
insert into t (a) values ('b'), ('a')
create index on t (c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15, a)
alter table t alter a drop not null
insert into t (a) values (null)
select a from t order by a limit 3
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: rename-savepoint
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
begin
update t set a = 'b' where id = 2; delete from t where id = 4; insert into t (id, a, n) values (50, 'c', 2)
savepoint s
alter table t rename a to b
reindex table t
rollback to s
commit
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: rename-typed-table
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create type ty as (id int, a text, n int, x int); create table t of ty (primary key (id))
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
alter type ty rename attribute a to b cascade
B: insert into t (id, b, n) values (90, 'a', 1)
update t set b = 'zz' where id = 3
select id, b from t order by b, n limit 5
B: select id, b from t order by b desc, n desc limit 5
select id from t where b = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: lost-rewrite-truncate-drop
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
alter table t rename a to b
alter table t alter x type text
truncate t
drop index i
B: insert into t (id, b, n) values (90, 'a', 1)
update t set b = 'zz' where id = 3
select id, b from t order by b, n limit 5
B: select id, b from t order by b desc, n desc limit 5
select id from t where b = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: drop-source-rollback
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
begin
update t set a = 'b' where id = 2; delete from t where id = 4; insert into t (id, a, n) values (50, 'c', 2)
alter table t drop a
rollback
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: on-layer
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text not null, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
alter table t alter a drop not null
create index i on t (a, n)
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: gains-overflow
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
alter table t add constraint u unique (a)
insert into t select g, repeat('k', 900) || (100 - g), 1 from generate_series(30, 35) g
alter table t drop constraint u
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: gains-overflow-when-small
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
K: reset kluster.small_table_rows
alter table t add constraint u unique (a)
insert into t select g, repeat('k', 900) || (100 - g), 1 from generate_series(30, 35) g
alter table t drop constraint u
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: foreign-key-actions
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table p (n int primary key); insert into p select generate_series(0, 4); create table t (id int primary key, a text, n int references p on update cascade on delete set null, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
update p set n = 9 where n = 2
delete from p where n = 4
select id, n from t order by a, n limit 20
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: distribute-and-back
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index i on t (a, n)
K: alter table t set (distribute_by = id, partitions = 2)
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: alter table t reset (distribute_by)
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: distributed-rename
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create index i on t (a, n)
alter table t rename a to b
alter table t alter n type bigint
B: insert into t (id, b, n) values (90, 'a', 1)
update t set b = 'zz' where id = 3
select id, b from t order by b, n limit 5
B: select id, b from t order by b desc, n desc limit 5
select id from t where b = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: after-changes-rollback
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
begin
update t set a = 'b' where id = 2; delete from t where id = 4; insert into t (id, a, n) values (50, 'c', 2)
create index i on t (a, n)
rollback
B: insert into t (id, a, n) values (90, 'a', 1)
update t set a = 'zz' where id = 3
select id, a from t order by a, n limit 5
B: select id, a from t order by a desc, n desc limit 5
select id from t where a = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: between-terms
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a text, n int, x int)
insert into t (id, a, n, x) select g, 'v' || g * 7 % 23, g % 5, g from generate_series(1, 20) g
create index g1 on t using gin ((array[n]))
create index i on t (a, n)
create index g2 on t using gin ((array[x]))
drop index g1
alter table t rename a to b
reindex table t
select id from t where array[x] @> array[3]
B: insert into t (id, b, n) values (90, 'a', 1)
update t set b = 'zz' where id = 3
select id, b from t order by b, n limit 5
B: select id, b from t order by b desc, n desc limit 5
select id from t where b = 'v7'
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: fill-real-pair
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (k real, n int, primary key (k, n))
insert into t select g / 7.0 - 3, g from generate_series(1, 70) g
create index on t ((-n)) where n % 3 > 0
create index on t ((n + 1))
select n from t where n % 3 > 0 order by -n limit 40
B: select n from t where n + 1 = 34
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: fill-long-text
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (k text, n int, primary key (k))
insert into t select repeat('x', 730 + g) || g, g from generate_series(1, 70) g
create index on t ((-n)) where n % 3 > 0
create index on t ((n + 1))
select n from t where n % 3 > 0 order by -n limit 40
B: select n from t where n + 1 = 34
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: fill-renamed-enum
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create type e as enum ('z', 'a', 'm'); create table t (k e, n int, primary key (k, n))
insert into t select (enum_range(null::e))[g % 3 + 1], g from generate_series(1, 70) g
alter type e rename value 'a' to 'zz'
create index on t ((-n)) where n > 3
select n from t where n > 3 order by -n limit 70
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: fill-error-in-third-batch
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key)
insert into t select generate_series(1, 2500)
create index on t ((1 / (id - 2400)))
create index on t ((-id))
select id from t order by -id limit 3
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: overfull-terms
K: set kluster.small_table_rows = 0; set kluster.online_rewrites = off
set enable_seqscan = off; set enable_sort = off
create table t (id int primary key, a int[], b int[], c int[])
insert into t select g, v, v, v from generate_series(1, 20) g, lateral (select array(select generate_series(g, g * 12)) v) s
create index on t using gin (a)
create index on t using gin (b)
create index on t using gin (c)
update t set a = a || 999 where id = 20
select id from t where a @> array[200]
K: do $$ begin assert not exists (select from kluster.check_indexes('t') where missing + wrong > 0); end $$

-- case: types-changed-within-a-view
create table t (id int primary key, a varchar(10), b varchar(10)); insert into t values (1, 'a', 'b')
create function f() returns int language plpgsql as $$ begin alter table public.t alter a type varchar(20); alter table public.t alter b type varchar(20); return 1; end $$
create materialized view v as select f()
B: update t set b = repeat('x', 20) returning *

-- case: failed-change-within-a-view
create table p (id int primary key); create table c (id int primary key, p int references p, x int); insert into c values (1, null, 1), (2, null, 1)
create function g() returns int language plpgsql as $$ begin begin alter table public.c add unique (x); exception when unique_violation then null; end; return 1; end $$
create materialized view w as select g()
B: insert into c values (3, null, 1)

-- case: function-of-an-index-runs-ddl
create table p (id int); create table c (x int); insert into c values (1)
create function d() returns void language plpgsql as $$ begin comment on table public.p is 'x'; end $$
create function i(int) returns int immutable language plpgsql as $$ begin perform public.d(); return $1; end $$
K: do $$ begin create index on c (i(x)); assert false; exception when feature_not_supported then null; end $$
create index on c (x)
