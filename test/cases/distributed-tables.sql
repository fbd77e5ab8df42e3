-- case: distributed-schema-and-name
create schema staging; create schema live; create table staging.receipt(id int primary key, cents int); create index on staging.receipt (cents); insert into staging.receipt select g, g from generate_series(1, 20) g
K: alter table staging.receipt set (distribute_by = id, partitions = 2)
begin; insert into staging.receipt values (30, 1); alter table staging.receipt set schema live; select count(*) from live.receipt; rollback
create view live.receipt_p1 as select 1; create view live.receipt_p0_pkey as select 1; create view live.receipt_p0_cents_idx as select 1
B: alter table staging.receipt set schema live
drop schema staging
K: select from live.receipt_1_p0, live.receipt_1_p1
B: alter table live.receipt rename to bill
K: select from live.bill_p0, live.bill_p1
insert into live.bill values (1, 1)
B: select count(*) from live.bill where cents > 3
drop schema live cascade

-- case: distributed-privileges
create role analyst; grant analyst to current_user; alter default privileges grant select on tables to analyst
create table payslip(gone int, id int primary key, cents int); alter table payslip drop gone; insert into payslip select g, g from generate_series(1, 20) g
K: alter table payslip set (distribute_by = id, partitions = 1)
create function part() returns text language sql as $$ select coalesce(to_regclass('payslip_p0')::text, 'payslip') $$; create function run(q text) returns bigint language plpgsql as $$ declare n bigint; begin execute format(q, part()); get diagnostics n = row_count; return n; end $$
B: set role analyst; select run('table %I')
grant all on all tables in schema public to analyst
B: select run('update %I set cents = 1')
revoke all on payslip from analyst
B: select run('table %I')
B: select run('truncate %I')
K: grant select on payslip_p0 to analyst
B: select has_table_privilege(part(), 'select')
grant select (id) on payslip to analyst
B: select run('select id from %I')
B: select run('select cents from %I')
revoke all on payslip from analyst; alter default privileges revoke select on tables from analyst
B: reset role; drop role analyst
create role heir; grant heir to current_user; grant create on schema public to heir; alter table only payslip owner to heir, enable row level security, force row level security
B: set role heir; select run('table %I')

-- case: distributed-part-is-no-table
create role heir; grant heir to current_user; create schema other; create table t(id int); insert into t select generate_series(1, 20); alter table t enable row level security
K: alter table t set (distribute_by = id, partitions = 2)
create function works(q text) returns bool language plpgsql as $$ begin execute q; return true; exception when undefined_table or wrong_object_type or dependent_objects_still_exist then return false; end $$
select works('drop table t_p0 cascade'), works('alter table t_p0 set schema other'), works('alter table t_p0 owner to heir'), works('alter table t_p0 disable row level security'), works('create policy p on t_p0 using (true)')
K: alter table t detach partition t_p1; alter table t_p1 set schema other; alter table t attach partition other.t_p1 for values with (modulus 2, remainder 1)
K: alter table t set (partitions = 2)
B: drop schema other; select works('drop table t_p1')
select count(*) from t
K: select set_config('search_path', '', true); set local check_function_bodies = off; set local row_security = off; drop table public.t_p1
drop table t

-- case: distributed-only-in-definitions
create table hall(id int primary key); create table seat(id int, n int, hall int)
K: alter table seat set (distribute_by = id, partitions = 2)
alter table only seat add constraint seat_pkey primary key (id); insert into seat values (1, 1)
B: insert into seat values (1, 2)
K: set kluster.small_table_rows = 0
alter table only seat add foreign key (hall) references hall, add check (n > 0), add note text default 'x', alter n type bigint
create unique index on only seat (id, lower(note))
create index by_hall on only seat (hall)
K: create index own on seat_p0 (hall); alter index by_hall attach partition own
alter table only seat rename n to number
B: insert into seat values (2, 2, 2)
B: select pg_get_indexdef(indexrelid), indisvalid from pg_index where indrelid = 'seat'::regclass
B: table seat
begin; lock only seat; truncate only seat; commit
B: table seat

-- case: distributed-set-schema-then-drop-old-schema
create schema staging; create schema live; create table staging.receipt(id int primary key, cents int); insert into staging.receipt select g, g from generate_series(1, 50) g
K: alter table staging.receipt set (distribute_by = id, partitions = 4)
alter table staging.receipt set schema live
drop schema staging cascade
select count(*) from live.receipt
insert into live.receipt values (51, 1)

-- case: distributed-revoke-leaves-partitions-readable
drop role if exists ddl_analyst
create role ddl_analyst; grant ddl_analyst to current_user
create table payslip(id int primary key, cents int); insert into payslip select g, g from generate_series(1, 50) g
K: alter table payslip set (distribute_by = id, partitions = 2)
create function rows_seen(t text) returns bigint language plpgsql as $$ declare n bigint; begin execute format('select count(*) from %I', t) into n; return n; exception when undefined_table or insufficient_privilege then return 0; end $$
grant select on all tables in schema public to ddl_analyst; revoke select on payslip from ddl_analyst
set role ddl_analyst
select rows_seen('payslip'), rows_seen('payslip_p0') + rows_seen('payslip_p1')
reset role
drop owned by ddl_analyst; drop role ddl_analyst

-- case: distributed-alter-table-only
create table seat(id int not null, n int)
K: alter table seat set (distribute_by = id, partitions = 2)
alter table only seat add constraint seat_pkey primary key (id)
insert into seat values (1, 1)
insert into seat values (1, 2)
select count(*) from seat

-- case: later-script-on-restored-table
create table t(id int not null, n int)
select set_config('search_path', '', false); set check_function_bodies = false; set row_security = off
K: drop table public.t
K: create table public.t(id int not null, n int) partition by hash (id); create table public.t_p0(id int not null, n int); create table public.t_p1(id int not null, n int); alter table only public.t attach partition public.t_p0 for values with (modulus 2, remainder 0) /* kluster: generated */; alter table only public.t attach partition public.t_p1 for values with (modulus 2, remainder 1) /* kluster: generated */;
B: select set_config('search_path', '', false); set check_function_bodies = false; set row_security = off
B: alter table only public.t add constraint once unique (id)
insert into public.t values (1, 1), (1, 2)
select count(*) from public.t

-- case: truncate-with-foreign-keys
create table a (id int primary key); create table b (a int references a); create table e (a int references a); insert into a values (1); insert into b values (1); insert into e values (1)
K: alter table a set (distribute_by = id, partitions = 2)
K: alter table b set (distribute_by = a, partitions = 2)
truncate a, b
truncate a, e
select count(*) from e
truncate a, b, e
B: select (select count(*) from a), (select count(*) from b), (select count(*) from e)
