-- case: distributed-only-in-queries
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 9) g; create view v as select * from only t
K: alter table t set (distribute_by = id, partitions = 2)
create function inlined() returns setof t language sql stable as 'select * from only t'
B: select (select count(*) from only t), (select count(*) from v), (select n from only t where id = 3)
select * from inlined() a join inlined() b using (id) where a.n < 4
select id from inlined() where id = 2 union all select id from inlined()
update only t set n = n + 1; update v set n = 0 where id = 1; delete from only t where id > 7
with d as (delete from only t where id = 2 returning *) insert into t select id + 1, n from d on conflict (id) do update set n = -excluded.n
select * from only t for update

-- case: distributed-in-lists-of-tables
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 9) g; create table own(id int) partition by hash (id); create table own_p0 partition of own for values with (modulus 1, remainder 0)
K: alter table t set (distribute_by = id, partitions = 2)
B: select tablename from pg_tables where schemaname = 'public'
select table_name, table_type, column_name from information_schema.tables join information_schema.columns using (table_schema, table_name) where table_schema = 'public'
select indexdef from pg_indexes where schemaname = 'public'
select relname from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace
select relname from pg_class where relkind::text = any ('{r,p}') and not relispartition and relnamespace = 'public'::regnamespace
K: select 1 / count(*) from pg_inherits join pg_class on oid = inhrelid where relkind = 'r' and inhparent = 't'::regclass
K: select 1 / count(*) from information_schema.columns where table_name = 't_p0'
K: select 1 / count(*) from pg_class where relkind = 'p' and relname = 't'
do $$ declare name text; begin for name in select tablename from pg_tables where schemaname = 'public' and tablename ~ '^t' order by 1 loop execute format('drop table %I', name); end loop; end $$

-- case: inlined-function-sees-foreign-tables
create table t(id int primary key)
create function my_tables() returns setof name language sql stable as $$ select tablename from pg_tables where schemaname = 'public' $$
select * from my_tables()
create function index_text(oid) returns text language sql stable as $$ select pg_get_indexdef($1) $$
select index_text('t_pkey'::regclass)

-- case: queries-that-ask-for-parts
create table t(id int primary key)
K: alter table t set (distribute_by = id, partitions = 2)
select relname, relkind from pg_class where relnamespace = 'public'::regnamespace
select relname, inhparent from pg_class left join pg_inherits on inhrelid = oid where relkind in ('r', 'p') and relnamespace = 'public'::regnamespace
prepare kinds("char"[]) as select relname from pg_class where relkind = any ($1) and relnamespace = 'public'::regnamespace; execute kinds('{r}')
K: select 1 / (relkind = 'p')::int from pg_class where oid = 't'::regclass
K: select 1 / count(*) from pg_inherits, pg_class a, pg_class b where (a.oid, b.oid) = (inhparent, inhrelid) and a.relkind = 'p' and b.relkind = 'r'
K: select 1 / (select count(*) from pg_class where relispartition and relkind = 'r')
K: select 1 / count(*) from pg_constraint where conname = 't_p0_pkey'
K: select 1 / count(*) from pg_stat_user_tables where relname = 't_p0'
K: select 1 / count(*) from kluster.table_sizes where partitions = 2
K: select 1 / count(*) from pg_tables where schemaname = 'kluster'

-- case: volatile-functions-take-turns
create table ladder (step int, name text); insert into ladder select 1, 'n' || g from generate_series(1, 12) g
K: alter table ladder set (distribute_by = name, partitions = 4)
create function highest() returns int language sql as 'select max(step) from ladder'
update ladder set step = highest() + 1
select step from ladder order by step
select 1 from ladder where pg_try_advisory_lock(step) limit 1
select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid() and classid = 0 and objid < 20
