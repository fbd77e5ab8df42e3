-- Conflicts with rows that a view, a policy or missing rights hide.

-- case: upsert-takes-a-row-that-its-view-hides-ordinary
create role clerk; grant clerk to current_user
create table t (id int primary key, owner text, secret int); insert into t values (1, 'boss', 42)
create view v with (security_barrier) as select * from t where owner = current_user with check option; grant all on v to clerk; set role clerk
insert into v values (1, 'clerk', 0) on conflict (id) do update set owner = 'clerk' returning *
reset role; table t

-- case: where-of-an-upsert-sees-a-row-that-a-policy-hides-mirrored
create role clerk; grant clerk to current_user
create table t (id int primary key, owner text, secret int); insert into t values (1, 'boss', 42)
K: alter table t set (shard = all)
alter table t enable row level security; create policy p on t using (owner = current_user); grant all on t to clerk; set role clerk
-- Only on the cluster, because releases before 15.20 and those beside it evaluate the WHERE first.
K: do $$ begin insert into t values (1, 'clerk', 0) on conflict (id) do update set secret = 0 where 1 / (t.secret - 42) = 0; raise 'not refused'; exception when insufficient_privilege then end $$
reset role

-- case: rival-through-a-view-with-check-option-distributed
create table t (id int primary key, code int unique, n int); insert into t values (1, 1, 0), (2, 2, 50)
K: alter table t set (distribute_by = id, partitions = 2)
create view v as select n as m, code, id from t where n < 10 with check option
insert into v values (1, 1, 3) on conflict (code) do update set m = 20
insert into v values (1, 1, 3) on conflict (code) do update set m = 20, id = 4
insert into v values (1, 2, 3) on conflict (code) do update set m = v.m + 1
insert into v values (20, 1, 3), (1, 7, 7) on conflict (code) do update set m = 2 returning *
insert into v values (20, 1, 3) on conflict do nothing
table t

-- case: upsert-changes-a-row-that-a-plain-view-hides-ordinary
create table t (id int primary key, n int); insert into t values (1, 50), (2, 60)
create view v as select * from t where n < 10
insert into v values (1, 0) on conflict (id) do update set n = 51 returning *
insert into v values (2, 0), (3, 0) on conflict (id) do update set n = 61 where false
insert into v values (2, 0) on conflict (id) do nothing
table t

-- case: rival-and-policies-distributed
create role clerk; grant clerk to current_user
create table t (id int primary key, code int unique, owner text, n int); insert into t values (1, 1, 'boss', 0), (2, 2, 'clerk', 0)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t enable row level security; create policy p on t using (owner = current_user); grant all on t to clerk
set role clerk
insert into t values (3, 1, 'clerk', 5) on conflict (code) do update set owner = excluded.owner returning *
insert into t values (3, 1, 'clerk', 5) on conflict do nothing
insert into t values (3, 2, 'boss', 5) on conflict (code) do update set n = 5
insert into t values (3, 2, 'clerk', 5) on conflict (code) do update set owner = 'boss'
insert into t values (3, 2, 'clerk', 5) on conflict (code) do update set owner = 'boss', id = 4
insert into t values (3, 2, 'clerk', 5) on conflict (code) do update set id = 4 returning *
insert into t values (3, 1, 'clerk', 5), (7, 7, 'clerk', 7)
update t set code = 1
reset role; table t

-- case: details-of-errors-and-rights-ordinary
create role clerk; grant clerk to current_user
create table t (id int primary key, code int unique, r int4range, later int unique deferrable, exclude using gist (r with &&)); insert into t values (1, 1, '[1,100)', 1)
create function try(q text) returns text language plpgsql as $$ declare d text; begin execute q; return 'done'; exception when others then get stacked diagnostics d = pg_exception_detail; return sqlstate || sqlerrm || d; end $$
create function all_three() returns setof text language sql as $$ select try(q) from unnest(array['insert into t (id, r) values (3, ''[5,6)'')', 'insert into t (id, code) values (3, 1)', 'insert into t (id, code) values (3, 1), (4, 4)', 'insert into t (id, later) values (3, 1)']) q $$
grant insert on t to clerk; set role clerk; select all_three(); reset role
grant select (r, code) on t to clerk; set role clerk; select all_three(); reset role
grant select on t to clerk; alter table t enable row level security; create policy p on t using (id <> 1); set role clerk; select all_three(); reset role
select all_three()
alter table t force row level security; select all_three()

-- case: upsert-takes-a-row-that-its-view-hides-distributed
create role clerk; grant clerk to current_user
create table t (id int primary key, owner text, secret int); insert into t values (1, 'boss', 42)
K: alter table t set (distribute_by = id, partitions = 2)
create view v with (security_barrier) as select * from t where owner = current_user with check option; grant all on v to clerk; set role clerk
insert into v values (1, 'clerk', 0) on conflict (id) do update set owner = 'clerk' returning *
reset role; table t
