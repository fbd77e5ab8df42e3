-- case: size-after-vacuum-and-truncate
create table t (id int primary key); create table d (id int primary key)
K: alter table d set (distribute_by = id, partitions = 2)
insert into t select generate_series(1, 20); insert into d table t
create view sizes as select relname, reltuples from pg_class where relname in ('t', 'd')
vacuum t, d
table sizes
delete from t where id > 15; delete from d where id > 10
vacuum
table sizes
delete from t where id > 12
vacuum full t
begin; truncate t, d; truncate t
table sizes
rollback
table sizes
truncate t, d
select relname, reltuples <= 0 from sizes

-- case: sizes-reach-other-node
create function arrives(t name, n int) returns bool language plpgsql as $$ begin for i in 1..300 loop if (select greatest(reltuples, 0) from pg_class where relname = t) = n then return true; end if; perform pg_sleep(0.05); end loop; return false; end $$
create table t (id int primary key); insert into t select generate_series(1, 20)
create materialized view m as select id % 2 as n from t
B: analyze t, m
select arrives('t', 20), arrives('m', 20)
truncate t
select reltuples <= 0 from pg_class where relname = 't'
B: select arrives('t', 0)
select n_distinct from pg_stats where tablename = 'm'

-- case: live-rows-after-savepoint
create table m (id int primary key)
begin; insert into m values (1); savepoint p; savepoint q; insert into m select generate_series(2, 20); release q; delete from m where id = 1; rollback to p; insert into m values (2); commit
select pg_stat_force_next_flush()
select n_live_tup, n_tup_ins from pg_stat_user_tables where relname = 'm'

-- case: lists-of-typed-values
select 1 as typed where interval '1 day' in (interval '1 day', interval '2 days')
select 1 as typed where interval '1 day' in (interval '1 day', interval '2 days', interval '3 days')
select 1 as lowered where 'a' in (lower('A'), lower('B'))
select 1 as lowered where 'a' in (lower('A'), lower('B'), lower('C'))
K: do $$ begin assert (select count(*) from kluster.statements() where database = current_database() and query ~ '^select .1 as (typed|lowered)') = 2; end $$

-- case: lists-with-sizes
create table t (id int primary key, n int); create index on t (n)
K: alter table t set (distribute_by = id, partitions = 2)
insert into t select g, g from generate_series(1, 20) g
select pg_stat_force_next_flush()
analyze t
select relname, relkind, pg_relation_size(oid) > 0 from pg_class where relnamespace = 'public'::regnamespace
select count(*), sum(reltuples), sum(pg_table_size(oid)) > 0 from pg_class where relnamespace = 'public'::regnamespace and relkind in ('r', 'p')
select tablename, pg_total_relation_size(tablename::text) > 0 from pg_tables where schemaname = 'public'
select relname, n_live_tup, n_tup_ins, pg_indexes_size(relid) > 0 from pg_stat_user_tables
select relname from pg_statio_user_tables order by pg_total_relation_size(relid) desc limit 5
K: do $$ declare whole bigint := pg_total_relation_size('t_p0') + pg_total_relation_size('t_p1'); begin assert whole = (select sum(pg_total_relation_size(relid)) from pg_stat_user_tables); assert whole = (select sum(pg_total_relation_size(oid)) from pg_class where relkind = 'r' and relname like 't_p%'); assert whole = (select sum(pg_total_relation_size(relid)) from pg_partition_tree('t')); assert whole = (select total_bytes from kluster.table_sizes); end $$
K: do $$ begin perform kluster.listed_sum(0, 0, ''); assert false; exception when invalid_parameter_value then end $$

-- case: lists-with-sizes-and-parents
create table t (id int primary key); create table p (id int) partition by list (id); create table c partition of p default
K: alter table t set (distribute_by = id, partitions = 2)
insert into t values (1); insert into p values (1)
select relname, relkind, inhparent::regclass, pg_table_size(oid) > 0 from pg_class left join pg_inherits on inhrelid = oid where relkind in ('r', 'p') and relnamespace = 'public'::regnamespace
select relname, pg_table_size(relid) > 0 from pg_stat_user_tables where not exists (select from pg_inherits where inhrelid = relid)
select relname, pg_table_size(oid) > 0, (select sum(pg_table_size(inhrelid)) > 0 from pg_inherits where inhparent = oid) from pg_class where relnamespace = 'public'::regnamespace
K: do $$ declare whole bigint := pg_total_relation_size('t_p0') + pg_total_relation_size('t_p1'); begin assert whole = (select sum(pg_total_relation_size(oid)) from pg_class join pg_inherits on inhrelid = oid where inhparent = 't'::regclass); end $$
K: do $$ declare size bigint; begin select (select sum(pg_table_size(inhrelid)) from pg_inherits where inhparent = oid) into size from pg_class where relname = 't'; assert size > 0; end $$

-- case: computed-sequences-in-triggers-of-early-rows
create table t (id serial primary key, a int, b int)
create function rows_of(int) returns int stable language plpgsql as $$ begin return (select count(*) from t); end $$
create function f() returns trigger language plpgsql as $$ begin new.b := nextval(tg_argv[0]); return new; end $$; create trigger f before insert on t for each row execute function f('t_id_seq')
insert into t (a) select rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin new.b := currval(pg_get_serial_sequence(tg_table_name, 'id')); return new; end $$
insert into t (a) select rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin execute 'select nextval(''' || tg_table_name || '_id_seq'')' into new.b; return new; end $$
insert into t (a) select rows_of(g) from generate_series(1, 3) g returning *
create function drawn() returns int return nextval('t_id_seq'); create or replace function f() returns trigger language plpgsql as $$ begin new.b := drawn(); return new; end $$
insert into t (a) select rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin new.b := nextval('t_id_seq'); return new; end $$
insert into t select nextval(pg_get_serial_sequence('t', 'id')), rows_of(g) from generate_series(1, 3) g returning *
create sequence other; create or replace function f() returns trigger language plpgsql as $$ begin new.b := nextval('public.other'::regclass); return new; end $$
begin; delete from t; insert into t (a) select rows_of(g) from generate_series(1, 3) g returning *
commit

-- case: sequences-in-triggers-of-early-rows
create sequence s; create temp sequence own; create table t (id int primary key, a int, b int); create table log (id int default nextval('s') primary key)
create function rows_of(int) returns int stable language plpgsql as $$ begin return (select count(*) from t); end $$
create function f() returns trigger language plpgsql as $$ begin new.b := currval('s') * 100 + lastval(); return new; end $$; create trigger f before insert on t for each row execute function f()
insert into t select nextval('s'), rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin new.b := nextval('s'); return new; end $$
insert into t select nextval('s'), rows_of(g) from generate_series(1, 3) g returning *
insert into t select 100 + lastval(), rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin insert into log default values; new.b := lastval(); return new; end $$
insert into t values (nextval('s'), rows_of(1)), (nextval('s'), rows_of(2)) returning *
insert into t select 200 + currval('s'), rows_of(g) from generate_series(1, 3) g returning *
create or replace function f() returns trigger language plpgsql as $$ begin new.b := currval('own') * 100 + lastval(); return new; end $$
insert into t select 300 + nextval('own'), rows_of(g) from generate_series(1, 3) g returning *

-- case: deferred-triggers-of-both-kinds-of-tables
create table s (id int primary key); create table log (n serial primary key, what text)
create temp table parent (id int primary key); create temp table l (id int, parent int references parent on delete cascade); create temp table p (id int) partition by list (id); create temp table p1 partition of p default
create function f() returns trigger language plpgsql as $$ begin insert into log (what) values (tg_table_name || new.id); if new.id between 20 and 29 then insert into s values (new.id + 100); insert into l values (new.id + 200); end if; return null; end $$
create constraint trigger on_s after insert on s initially deferred for each row execute function f()
create constraint trigger on_l after insert or delete on l initially deferred for each row execute function f(); create constraint trigger on_p after insert on p initially deferred for each row execute function f()
begin; insert into l values (1); insert into s values (2); insert into l values (3); savepoint a; insert into l values (4); rollback to a; insert into s values (5); commit
begin; insert into l values (6); insert into s values (7); insert into l values (8); set constraints on_l immediate; insert into l values (9); set constraints all deferred; insert into l values (10); set constraints all immediate; insert into s values (11); commit
begin; insert into l values (20); insert into s values (21); insert into l values (22); commit
begin; insert into l values (23), (24); commit
begin; insert into l values (25); insert into s values (26); set constraints all immediate; commit
with a as (insert into s values (30), (31) returning id) insert into l select id from a
select what from log order by n
insert into parent values (1); insert into l values (40, 1)
K: do $$ begin insert into s values (41); insert into p values (42); assert false; exception when feature_not_supported then end $$
K: do $$ begin insert into s values (41); delete from parent; assert false; exception when feature_not_supported then end $$

-- case: exclusion-refuses-swap-of-distant-rows
create table t (id int primary key, r int4range, exclude using gist (r with &&)); insert into t select g, int4range(g * 10, g * 10 + 5) from generate_series(1, 600) g
update t set r = int4range(((id + 299) % 600 + 1) * 10, ((id + 299) % 600 + 1) * 10 + 4)
update t set r = case id when 1 then '[6000,6001)' when 600 then '[10,11)' else r end
update t set r = int4range(lower(r) + 1, upper(r) + 1)
select sum(id * lower(r)) from t
create table e (id int primary key, n int, exclude (n with =)); insert into e select g, g from generate_series(1, 600) g
update e set n = (n + 299) % 600 + 1
update e set n = n - 300

-- case: early-cursor-finds-settings-of-views-and-policies
create table t (id int primary key); insert into t values (1), (2); create table guarded as table t
create view v as select * from t where id <= current_setting('app.v')::int; create view w as table v
alter table guarded enable row level security, force row level security; create policy p on guarded using (id <= current_setting('app.p')::int)
create function f(int) returns int stable language plpgsql as $$ begin return (select count(*) from w, guarded); end $$
set app.v = 1; set app.p = 1
K: do $$ declare c refcursor; n int; name text; begin foreach name in array '{app.v,app.p}'::text[] loop begin open c for select f(id) from t; insert into t values (3); perform set_config(name, '2', true); fetch c into n; assert n = 2; raise feature_not_supported; exception when feature_not_supported then end; end loop; end $$
begin; declare c cursor for select f(id) from t; insert into t values (3); set local app.other = 1; fetch all c
commit

-- case: cursor-with-several-scans-keeps-its-moment
create table t (id int primary key, n int); insert into t select g, 0 from generate_series(1, 4) g
create view looked_up as select g, (select n from t where id = g) from generate_series(1, 4) g
begin; declare c cursor for select n from t union all select n + 10 from t
B: update t set n = n + 1
fetch all c
declare d cursor for table looked_up
B: update t set n = n + 1
fetch d
select sum(n) from t
fetch all d
insert into t values (5, 0); declare e cursor for table looked_up; declare f cursor for select n from t where id = 1 union all select n from t where id = 2
B: update t set n = n + 1 where id = 2
fetch all e
fetch all f
commit
create function one() returns int language plpgsql as $$ begin return 1; end $$
begin; do $$ declare c refcursor := 'c'; begin open c for select n from t where id = (select one()); end $$
B: update t set n = n + 1
fetch all c
commit

-- case: cursor-draws-values-in-their-turn
create sequence s; create table t (id int primary key); insert into t values (1), (2), (3)
begin; declare c cursor for select nextval('s'), (select id from t where id = g) from generate_series(1, 4) g; fetch c
insert into t values (4); select currval('s')
fetch all c
commit
