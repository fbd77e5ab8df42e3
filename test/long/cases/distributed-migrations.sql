-- case: trigger-privilege-misses-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create role rp_audit; grant rp_audit to current_user; grant all on t to rp_audit; create function zero() returns trigger language plpgsql as $$ begin new.n = 0; return new; end $$
set role rp_audit
create trigger zero before update on t for each row execute function zero()
B: update t set n = 5 where id = 1 returning n

-- case: index-script-meets-generated-names
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create index t_n_idx on only t (n)
K: create index t_p0_n_idx on t_p0 (n); alter index t_n_idx attach partition t_p0_n_idx
select id from t where n = 3

-- case: key-script-cannot-attach
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
alter table only t add constraint pair unique (id, n)
K: alter table t_p0 add constraint pair_0 unique (id, n); alter index pair attach partition pair_0
select count(*) from t
B: insert into t values (1, 1)

-- case: renamed-key-keeps-name-in-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create table hall(id int primary key); insert into hall select generate_series(1, 20); alter table t add constraint fk foreign key (n) references hall deferrable
alter table t rename constraint fk to fk_old
select count(*) from pg_constraint where conname = 'fk'
do $$ begin if not exists (select from pg_constraint where conname = 'fk') then alter table t add constraint fk foreign key (n) references hall on delete cascade; end if; end $$
alter table t drop constraint fk_old
B: insert into t values (50, 50)

-- case: storage-parameters-of-distributed-table
create table t (id int primary key)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t set (autovacuum_vacuum_scale_factor = 0.01, fillfactor = 80)
alter index t_pkey set (fillfactor = 80)

-- case: drop-index-concurrently-of-distributed-table
create table t (id int primary key, a int)
K: alter table t set (distribute_by = id, partitions = 2)
create index concurrently t_a on t (a)
drop index concurrently if exists t_a

-- case: distributed-key-with-c-collation
create table t (slug text not null)
K: alter table t set (distribute_by = slug, partitions = 2)
create unique index on t (slug collate "C")
insert into t values ('a'), ('a')

-- case: triggers-and-checks-list-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create function same() returns trigger language plpgsql as $$ begin return new; end $$; create trigger touch before update on t for each row execute function same(); alter table t add constraint positive check (n > 0)
select event_object_table, trigger_name from information_schema.triggers where trigger_schema = 'public'
select constraint_name from information_schema.check_constraints where constraint_name = 'positive'

-- case: foreign-key-is-listed-for-each-part
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create table hall(id int primary key); insert into hall select generate_series(1, 20); alter table t add foreign key (n) references hall; create table note(id int primary key, t_id int references t)
select conname, confrelid::regclass::text from pg_constraint where conrelid = 'note'::regclass and contype = 'f'
select table_name, constraint_name from information_schema.table_constraints where table_schema = 'public' and constraint_type = 'FOREIGN KEY'
select constraint_name, unique_constraint_name from information_schema.referential_constraints where constraint_schema = 'public'
K: select 1 / count(*) from pg_constraint where conrelid = 't_p0'::regclass and contype = 'f'

-- case: replaced-row-trigger-stays-in-parts
create table t(id int primary key); create table audit(level text)
create function note() returns trigger language plpgsql as $$ begin insert into audit values (tg_level); return null; end $$
create trigger note after insert on t for each row execute function note()
K: alter table t set (distribute_by = id, partitions = 2)
create or replace trigger note after insert on t for each statement execute function note()
B: insert into t values (1), (2), (3)
select level, count(*) from audit group by 1

-- case: hidden-copy-takes-name-of-next-key
create table p(id int primary key); create table c(id int primary key, p int references p)
K: alter table p set (distribute_by = id, partitions = 2)
alter table c add foreign key (p) references p on delete cascade
alter table c drop constraint c_p_fkey
B: select conname from pg_constraint where conrelid = 'c'::regclass and contype = 'f'
alter table c rename constraint c_p_fkey1 to c_p_fkey

-- case: set-logged-does-nothing
create unlogged table t(id serial primary key); insert into t default values
K: alter table t set (distribute_by = id, partitions = 2)
alter table t set logged
B: select relname, relpersistence from pg_class where relname in ('t', 't_pkey', 't_id_seq')
create table c(t int references t)

-- case: cluster-mark-is-lost
create table t(id int primary key); alter table t cluster on t_pkey
K: alter table t set (distribute_by = id, partitions = 2)
alter table t set without cluster

-- case: tableoid-names-part
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select count(*) from t where tableoid = 't'::regclass
select count(*) from t where 't'::regclass <> tableoid::regclass
delete from t where id = 1 and tableoid = 't'::regclass

-- case: truncate-cascade-needs-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create table hall(id int primary key); insert into hall select generate_series(1, 20); alter table t add foreign key (n) references hall
create role rp_cleaner; grant rp_cleaner to current_user; grant all on t, hall to rp_cleaner
set role rp_cleaner
truncate hall cascade
B: select count(*) from t
begin; lock only t; truncate only t; commit

-- case: all-tables-grant-opens-way-around-trigger
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create function never() returns trigger language plpgsql as $$ begin raise 'append only'; end $$; create trigger keep before delete or truncate on t execute function never()
create role rp_app; grant rp_app to current_user; grant all on all tables in schema public to rp_app
set role rp_app
delete from t
do $$ begin delete from t_p0; exception when others then null; end $$
select count(*) from t

-- case: shard-for-new-partitions-is-kept
create table t(id int primary key) partition by list (id)
K: alter table t set (shard = 2)
B: create table rest partition of t default
K: select 1 / count(*) from pg_foreign_table where ftrelid = 'rest'::regclass and 'shard=2' = any (ftoptions)

-- case: rows-from-before-distribution
create table t (id int primary key, a text); insert into t select g, 'old' from generate_series(1, 20) g; analyze t
K: alter table t set (distribute_by = id, partitions = 2)
update t set a = 'new'; analyze t
select most_common_vals::text from pg_stats where tablename = 't' and attname = 'a'
select most_common_vals::text from pg_stats where tablename = 't' and attname = 'a' and not inherited

-- case: dump-without-its-search-path
set check_function_bodies = false; set row_security = off
create table public.t(id int not null, n int) partition by hash (id); create table public.t_p0(id int not null, n int); create table public.t_p1(id int not null, n int); alter table only public.t attach partition public.t_p0 for values with (modulus 2, remainder 0) /* kluster: generated */; alter table only public.t attach partition public.t_p1 for values with (modulus 2, remainder 1) /* kluster: generated */;
alter table only public.t add constraint t_pkey primary key (id)
alter table only public.t_p0 add constraint t_p0_pkey primary key (id)
alter table only public.t_p1 add constraint t_p1_pkey primary key (id)
alter index public.t_pkey attach partition public.t_p0_pkey; alter index public.t_pkey attach partition public.t_p1_pkey
B: insert into t values (1, 1), (1, 2)

-- case: tableoid-in-list-or-parameter
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create table u(id int)
select count(*) from t where tableoid in ('t'::regclass, 'u'::regclass)
delete from t where tableoid not in ('t'::regclass, 'u'::regclass)
set plan_cache_mode = force_generic_plan; prepare q(regclass, oid[]) as select count(*) filter (where $1 = tableoid), count(*) filter (where (select t.tableoid <> all ($2))) from t
execute q('t', array['t'::regclass])
execute q('u', array['u'::regclass])
execute q(null, array[null, 't'::regclass])
select count(*) from t where tableoid = to_regclass('t')

-- case: parameters-in-dumps
create table plain(id int) with (fillfactor = 70)
K: create table kept(id int) partition by list (id) with (shard = 1); create table spread(id int) with (distribute_by = id, partitions = 2, fillfactor = 70)
create function dumped() returns text language plpgsql as $$ declare r record; found text := ''; begin for r in execute 'select relname, reloptions from pg_class where relname in (''plain'', ''kept'', ''spread'') order by 1' loop found := concat(found, r.relname || r.reloptions::text); end loop; return found; end $$
K: do $$ begin set local application_name = 'pg_dump'; assert dumped() = 'plain{fillfactor=70}spread{fillfactor=70}', dumped(); end $$
K: do $$ begin set local application_name = 'pg_dump'; set local kluster.show_foreign_tables = on; assert dumped() = 'kept{shard=1}', dumped(); end $$

-- case: dump-with-equal-indexes
select set_config('search_path', '', false); set check_function_bodies = false; set row_security = off
create table public.t(id int not null, n int) partition by hash (id); create table public.t_p0(id int not null, n int); alter table only public.t attach partition public.t_p0 for values with (modulus 1, remainder 0) /* kluster: generated */;
create unique index a on only public.t using btree (id); create unique index b on only public.t using btree (id)
create unique index t_p0_id_idx on public.t_p0 using btree (id); create unique index t_p0_id_idx1 on public.t_p0 using btree (id)
select count(*) from pg_index where indrelid = 'public.t_p0'::regclass
alter index public.b attach partition public.t_p0_id_idx; alter index public.a attach partition public.t_p0_id_idx1
drop index public.a
B: insert into t values (1, 1), (1, 2)
