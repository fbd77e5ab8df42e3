-- case: foreign-key-error-shows-hidden-column
create role clerk; grant clerk to current_user
create table cover(ssn varchar(20), yr int, primary key (ssn, yr)); create table claim(id int primary key, ssn varchar(20), yr int check (yr > 0), foreign key (ssn, yr) references cover); grant select (id, yr), update (yr) on claim to clerk
insert into cover values ('hidden123', 1); insert into claim values (1, 'hidden123', 1)
create function pg_temp.detail(q text) returns text language plpgsql as $$ declare d text; begin execute q; return 'ok'; exception when foreign_key_violation then get stacked diagnostics d = pg_exception_detail; return d; end $$
set role clerk
select pg_temp.detail('update claim set yr = 2 where id = 1')

-- case: deferred-trigger-depth-guard
create table doc(id int primary key, body text, rev int); create function bump() returns trigger language plpgsql as $$ begin update doc set rev = rev + 1 where id = new.id and rev < 9; return null; end $$; create constraint trigger bump after update on doc initially deferred for each row when (pg_trigger_depth() = 0) execute function bump()
insert into doc values (1, 'a', 0)
update doc set body = 'b'
select rev from doc

-- case: upsert-with-two-matching-indexes
create table t(id int primary key, k int, live bool, n int); create unique index on t (k) where live; create unique index on t (k)
insert into t values (1, 7, false, 0)
insert into t values (2, 7, true, 0) on conflict (k) where live do nothing
insert into t values (2, 7, true, 0) on conflict (k) where live do update set n = t.n + 1
select * from t

-- case: upsert-policy-sees-old-generated-value
create table doc (id int primary key, body jsonb, tenant text generated always as (body ->> 'tenant') stored); insert into doc values (1, '{"tenant":"a"}')
alter table doc enable row level security; alter table doc force row level security; create policy own on doc using (tenant = 'a')
insert into doc values (1, '{"tenant":"a"}') on conflict (id) do update set body = '{"tenant":"b"}'
alter table doc disable row level security
select * from doc

-- case: moved-row-dropped-by-trigger-is-returned
create table t (id int, k int) partition by list (k); create table t1 partition of t for values in (1); create table t2 partition of t for values in (2); insert into t values (1, 1), (2, 1)
create function f() returns trigger language plpgsql as $$ begin if new.id = 1 then return null; end if; return new; end $$; create trigger f before insert on t2 for each row execute function f()
update t set k = 2 returning *
select * from t

-- case: moved-row-cascades-key-from-before-trigger
create table p (id int primary key) partition by range (id); create table p1 partition of p for values from (0) to (10); create table p2 partition of p for values from (10) to (99)
create table c (id int primary key, p int references p on update cascade); insert into p values (1), (10); insert into c values (1, 1)
create function f() returns trigger language plpgsql as $$ begin new.id = new.id + 5; return new; end $$; create trigger f before insert on p2 for each row execute function f()
update p set id = 10 where id = 1
select * from c

-- case: direct-sum-into-numeric-stored-as-text
create table t (id int primary key, a numeric(12,2), b numeric(12,2), rough numeric(3,-2)); insert into t values (1, 120.25, 40, 0), (2, 900000, 1, 0)
update t set rough = a + b where id = 1
update t set rough = a + b where id = 2
select * from t order by id
alter table t alter rough type numeric
select * from t order by id

-- case: do-nothing-loses-errors-behind-many-warnings
create table p (id int primary key); create table t (id int primary key, u int unique, p int references p); insert into t select g, g from generate_series(1, 1500) g
K: set kluster.batch_size = 2000
insert into t select g, g, case when g = 1501 then 7 end from generate_series(1, 1501) g on conflict (id) do nothing
insert into t select g, least(g, 1500) from generate_series(1, 1501) g on conflict (id) do nothing

-- case: upsert-after-with-on-table-without-primary-key
create table t (k int unique, n int); insert into t values (1, 0)
with u as (update t set n = n + 1 returning k) insert into t select k, 0 from u on conflict (k) do update set n = t.n + 10
with i as (insert into t values (2, 0) returning k) insert into t select k, 0 from i on conflict (k) do update set n = t.n + 10
select * from t order by k

-- case: with-changes-upserted-row-without-primary-key
create table t (k numeric primary key, n int); insert into t values (1, 0), (2, 0)
with d as (delete from t) insert into t values (1, 5) on conflict (k) do update set n = excluded.n
select * from t order by k

-- case: upsert-trigger-sees-early-cascade
create table p (id int primary key, code int unique, seen int); create table c (code int references p (code) on update cascade); insert into p values (1, 1, 0), (2, 2, 0); insert into c values (1), (2)
create function f() returns trigger language plpgsql as $$ begin new.seen = (select sum(code) from c); return new; end $$; create trigger f before update on p for each row execute function f()
insert into p values (1, 10), (2, 20) on conflict (id) do update set code = excluded.code
select * from p order by id

-- case: deferred-trigger-fires-early-in-cascade
create table p (id int primary key); create table c (id int primary key, p int references p on delete cascade); create table audit (n bigint); insert into p values (1), (2); insert into c values (1, 1)
create function f() returns trigger language plpgsql as $$ begin insert into audit select count(*) from c; return null; end $$; create constraint trigger f after delete on c deferrable initially deferred for each row execute function f()
begin; delete from p where id = 1
select * from audit
insert into c values (2, 2); commit
select * from audit

-- case: held-cursor-survives-failed-commit
create table t (id int primary key, u int unique deferrable initially deferred)
begin; insert into t values (1, 1), (2, 1); declare c cursor with hold for select * from t order by id
commit
fetch all from c

-- case: no-action-checked-after-younger-cascade
create table person (id int primary key); create table doc (id int primary key, author bigint references person, owner bigint references person on delete cascade); insert into person values (1); insert into doc values (1, 1, 1)
delete from person
select * from doc
