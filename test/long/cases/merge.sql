-- case: merge-distributed
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
merge into t using (values (1, 0), (2, 5), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
merge into t using (values (2, 1), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (20, 1), (20, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then do nothing when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: merge into t using (values (3, 30), (4, 41), (5, 52), (7, 7)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id)
table t

-- case: merge-ordinary-after-a-wait
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
begin; delete from t where id = 1; update t set n = 100 where id = 2; update t set id = 33 where id = 3; update t set n = 50 where id = 4
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and t.n > 5 then delete -- at once
B: merge into t using (values (1, 1), (2, 1), (3, 1), (4, 1), (5, 1)) s (id, n) on t.id = s.id when matched and t.n = 100 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: table t

-- case: merge-mirrored
K: create table t (id int primary key, n int) with (shard = all)
create table if not exists t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
merge into t using (values (1, 0), (2, 5), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
merge into t using (values (2, 1), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (20, 1), (20, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then do nothing when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: merge into t using (values (3, 30), (4, 41), (5, 52), (7, 7)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id)
table t

-- case: merge-ordinary-without-key
create table t (id int, n int); insert into t select g, g from generate_series(1, 6) g
begin; delete from t where id = 1; update t set n = 100 where id = 2; update t set id = 33 where id = 3; update t set n = 50 where id = 4
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and t.n > 5 then delete -- at once
B: merge into t using (values (1, 1), (2, 1), (3, 1), (4, 1), (5, 1)) s (id, n) on t.id = s.id when matched and t.n = 100 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: table t
merge into t using (values (4, 1), (4, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)

-- case: merge-ordinary-triggers
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create table trail (what text); create function note() returns trigger language plpgsql as $$ begin insert into trail values (concat_ws(' ', tg_name, tg_op, old, '>', new)); if tg_when = 'BEFORE' and new.n = 13 then return null; end if; return coalesce(new, old); end $$
create function note_all() returns trigger language plpgsql as $$ begin insert into trail select concat_ws(' ', tg_name, r) from changed r; return null; end $$
create trigger br before insert or update or delete on t for each row execute function note(); create trigger "Early" after insert or update or delete on t for each row execute function note(); create trigger ar after insert or update of n or delete on t for each row execute function note(); create trigger bs before insert or update or delete on t execute function note()
create trigger ti after insert on t referencing new table changed execute function note_all(); create trigger tu after update on t referencing old table changed execute function note_all(); create trigger td after delete on t referencing old table changed execute function note_all()
merge into t using (values (1, 0), (2, 5), (3, 10), (8, 13), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
delete from trail returning *
merge into t using (values (4, 40), (5, 51), (60, 1)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id, s.n)
merge into t using (select 70 as id) s on false when not matched then insert values (s.id)
table trail
table t

-- case: merge-ordinary-snapshots
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
B: begin isolation level repeatable read; select count(*) from t
begin; update t set n = 7 where id = 1
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: rollback
B: begin isolation level repeatable read; select count(*) from t
delete from t where id = 2
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level repeatable read; merge into t using (values (4, 0), (5, 1), (9, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
B: merge into t using (values (5, 0), (5, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level serializable; select count(*) from t
begin; update t set n = 7 where id = 1
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: rollback
B: begin isolation level serializable; select count(*) from t
delete from t where id = 3
B: merge into t using (values (3, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level serializable; merge into t using (values (4, 0), (5, 1), (9, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
B: merge into t using (values (5, 0), (5, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback

-- case: merge-ordinary-policies
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create table hidden (id int); insert into hidden values (6); alter table t enable row level security, force row level security; create policy s on t for select using (id not in (table hidden)); create policy i on t for insert with check (n < 10); create policy u on t for update using (id <> 1) with check (n < 100); create policy d on t for delete using (id <> 2)
merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (3, 100)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (9, 10)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (6, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (1, 0), (2, 50), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 21), (3, 32), (4, 43)) s (id, n) on t.id = s.id when matched then update set id = s.n, n = 60
create function f(i int) returns void begin atomic merge into t using (values (5, i)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); end
B: select f(100)
B: select f(1)
revoke delete on t from current_user
merge into t using (values (5, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (5, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
table t

-- case: merge-ordinary-keys-and-computed-columns
create table t (id int primary key, n int unique check (n < 900), serial int generated always as identity, twice int generated always as (n * 2) stored, next int generated always as (id + 1) stored); create index on t ((n % 7)); insert into t select g, g from generate_series(1, 6) g
create table child (id int references t on delete cascade on update cascade, n int references t); insert into child values (1, 3), (2, 3)
merge into t using (values (1, 0), (2, -1), (9, 2)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (3, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (4, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (4, 1000)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (10, 5)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 22)) s (id, n) on t.id = s.id when matched then update set id = s.n
merge into child t using (values (77, 3)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into child t using (values (22, 70)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into child t using (values (22, 1), (4, 4)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
table t
table child
select id from t where n % 7 = 1

-- case: merge-ordinary-does-not-see-its-changes
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 5000) g
create table trail (n bigint); create function counted() returns int language sql as $$ insert into trail select count(*) from t returning 1 $$; analyze t
begin; update t set n = 0 where id = 9
merge into t using generate_series(2001, 8000) g on id = g when matched and g % 3 = 0 then delete when matched then update set n = (select n from t o where o.id = t.id - 1) when not matched then insert values (g, g)
savepoint a
merge into t using (values (9000, 1), (1, 1), (9000, 1)) s (id, n) on t.id = s.id when matched then update set n = counted() when not matched then insert values (s.id, counted())
rollback to a; commit
merge into t using t s on t.id = s.id + 1 when matched then update set n = t.n + s.n when not matched then insert values (s.id + 1, s.n)
with gone as (delete from t where id = 1 returning *) merge into t using gone s on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
select count(*), sum(n), sum(id) from t
create function meddle(i int) returns int language sql as $$ update t set n = 0 where id = i returning 1 $$
merge into t using (values (3, 1)) s (id, n) on t.id = s.id when matched then update set n = meddle(t.id)

-- case: merge-ordinary-lock-strength
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
begin; select from t where id = 1 for key share
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set id = s.id, n = 5 -- at once
B: merge into t using (values (1, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
update t set n = 8 where id = 1
commit
B: table t

-- case: merge-distributed-without-key
create table t (id int, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
begin; delete from t where id = 1; update t set n = 100 where id = 2; update t set id = 33 where id = 3; update t set n = 50 where id = 4
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and t.n > 5 then delete -- at once
B: merge into t using (values (1, 1), (2, 1), (3, 1), (4, 1), (5, 1)) s (id, n) on t.id = s.id when matched and t.n = 100 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: table t
merge into t using (values (4, 1), (4, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)

-- case: merge-distributed-triggers
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
create table trail (what text); create function note() returns trigger language plpgsql as $$ begin insert into trail values (concat_ws(' ', tg_name, tg_op, old, '>', new)); if tg_when = 'BEFORE' and new.n = 13 then return null; end if; return coalesce(new, old); end $$
create function note_all() returns trigger language plpgsql as $$ begin insert into trail select concat_ws(' ', tg_name, r) from changed r; return null; end $$
create trigger br before insert or update or delete on t for each row execute function note(); create trigger "Early" after insert or update or delete on t for each row execute function note(); create trigger ar after insert or update of n or delete on t for each row execute function note(); create trigger bs before insert or update or delete on t execute function note()
create trigger ti after insert on t referencing new table changed execute function note_all(); create trigger tu after update on t referencing old table changed execute function note_all(); create trigger td after delete on t referencing old table changed execute function note_all()
merge into t using (values (1, 0), (2, 5), (3, 10), (8, 13), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
delete from trail returning *
merge into t using (values (4, 40), (5, 51), (60, 1)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id, s.n)
merge into t using (select 70 as id) s on false when not matched then insert values (s.id)
table trail
table t

-- case: merge-distributed-snapshots
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
B: begin isolation level repeatable read; select count(*) from t
begin; update t set n = 7 where id = 1
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: rollback
B: begin isolation level repeatable read; select count(*) from t
delete from t where id = 2
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level repeatable read; merge into t using (values (4, 0), (5, 1), (9, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
B: merge into t using (values (5, 0), (5, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level serializable; select count(*) from t
begin; update t set n = 7 where id = 1
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: rollback
B: begin isolation level serializable; select count(*) from t
delete from t where id = 3
B: merge into t using (values (3, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback
B: begin isolation level serializable; merge into t using (values (4, 0), (5, 1), (9, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
B: merge into t using (values (5, 0), (5, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: rollback

-- case: merge-distributed-policies
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
create table hidden (id int); insert into hidden values (6); alter table t enable row level security, force row level security; create policy s on t for select using (id not in (table hidden)); create policy i on t for insert with check (n < 10); create policy u on t for update using (id <> 1) with check (n < 100); create policy d on t for delete using (id <> 2)
merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (3, 100)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (9, 10)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (6, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (1, 0), (2, 50), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 21), (3, 32), (4, 43)) s (id, n) on t.id = s.id when matched then update set id = s.n, n = 60
create function f(i int) returns void begin atomic merge into t using (values (5, i)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); end
B: select f(100)
B: select f(1)
revoke delete on t from current_user
merge into t using (values (5, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (5, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
table t

-- case: merge-distributed-keys-and-computed-columns
create table t (id int primary key, n int unique check (n < 900), serial int generated always as identity, twice int generated always as (n * 2) stored, next int generated always as (id + 1) stored); create index on t ((n % 7)); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
create table child (id int references t on delete cascade on update cascade, n int references t); insert into child values (1, 3), (2, 3)
merge into t using (values (1, 0), (2, -1), (9, 2)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (3, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (4, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (4, 1000)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (10, 5)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 22)) s (id, n) on t.id = s.id when matched then update set id = s.n
merge into child t using (values (77, 3)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into child t using (values (22, 70)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into child t using (values (22, 1), (4, 4)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
table t
table child
select id from t where n % 7 = 1

-- case: merge-distributed-does-not-see-its-changes
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 5000) g
K: alter table t set (distribute_by = id, partitions = 4)
create table trail (n bigint); create function counted() returns int language sql as $$ insert into trail select count(*) from t returning 1 $$; analyze t
begin; update t set n = 0 where id = 9
merge into t using generate_series(2001, 8000) g on id = g when matched and g % 3 = 0 then delete when matched then update set n = (select n from t o where o.id = t.id - 1) when not matched then insert values (g, g)
savepoint a
merge into t using (values (9000, 1), (1, 1), (9000, 1)) s (id, n) on t.id = s.id when matched then update set n = counted() when not matched then insert values (s.id, counted())
rollback to a; commit
merge into t using t s on t.id = s.id + 1 when matched then update set n = t.n + s.n when not matched then insert values (s.id + 1, s.n)
with gone as (delete from t where id = 1 returning *) merge into t using gone s on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
select count(*), sum(n), sum(id) from t
create function meddle(i int) returns int language sql as $$ update t set n = 0 where id = i returning 1 $$
merge into t using (values (3, 1)) s (id, n) on t.id = s.id when matched then update set n = meddle(t.id)

-- case: merge-distributed-lock-strength
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
begin; select from t where id = 1 for key share
B: merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set id = s.id, n = 5 -- at once
B: merge into t using (values (1, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
update t set n = 8 where id = 1
commit
B: table t

-- case: merge-between-partitions
create table t (id int primary key, n int) partition by range (id); create table low partition of t for values from (0) to (10); create table high (n int, gone int, id int not null); alter table high drop gone; alter table t attach partition high for values from (10) to (100); insert into t select g, g from generate_series(1, 6) g
create table trail (what text); create function note() returns trigger language plpgsql as $$ begin insert into trail values (concat_ws(' ', tg_name, tg_op, old, '>', new)); if tg_when = 'BEFORE' and new.n = 13 then return null; end if; return coalesce(new, old); end $$
create function note_all() returns trigger language plpgsql as $$ begin insert into trail select concat_ws(' ', tg_name, r) from changed r; return null; end $$
create trigger br before insert or update or delete on t for each row execute function note(); create trigger "Early" after insert or update or delete on t for each row execute function note(); create trigger ar after insert or update of n or delete on t for each row execute function note(); create trigger bs before insert or update or delete on t execute function note()
create trigger ti after insert on t referencing new table changed execute function note_all(); create trigger tu after update on t referencing old table changed execute function note_all(); create trigger td after delete on t referencing old table changed execute function note_all()
merge into t using (values (1, 0), (2, 5), (3, 10), (8, 13), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
delete from trail returning *
merge into t using (values (4, 40), (5, 51), (60, 1)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id, s.n)
merge into t using (select 70 as id) s on false when not matched then insert values (s.id)
table trail
table t
merge into t using (values (40, 1), (51, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (100, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into low t using (values (50, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
begin; update t set id = 22 where id = 2
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: table t

-- case: merge-with-children
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create table heir (more int) inherits (t); insert into heir values (1, 1, 1), (7, 7, 7)
create table trail (what text); create function note() returns trigger language plpgsql as $$ begin insert into trail values (concat_ws(' ', tg_name, tg_op, old, '>', new)); if tg_when = 'BEFORE' and new.n = 13 then return null; end if; return coalesce(new, old); end $$
create function note_all() returns trigger language plpgsql as $$ begin insert into trail select concat_ws(' ', tg_name, r) from changed r; return null; end $$
create trigger br before insert or update or delete on t for each row execute function note(); create trigger "Early" after insert or update or delete on t for each row execute function note(); create trigger ar after insert or update of n or delete on t for each row execute function note(); create trigger bs before insert or update or delete on t execute function note()
create trigger ti after insert on t referencing new table changed execute function note_all(); create trigger tu after update on t referencing old table changed execute function note_all(); create trigger td after delete on t referencing old table changed execute function note_all()
merge into t using (values (1, 0), (2, 5), (3, 10), (8, 13), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
delete from trail returning *
merge into t using (values (4, 40), (5, 51), (60, 1)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id, s.n)
merge into t using (select 70 as id) s on false when not matched then insert values (s.id)
table trail
table t
merge into only t using (values (7, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
select tableoid::regclass, * from t

-- case: merge-in-every-kind-of-text
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
merge into public.t using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into "t" using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into only t using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into only (public.t) using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into /* a /* b */ */ t using (values (1, 1)) s (id, n) on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
do $$ begin execute E'MERGE -- it''s\nInto\n -- x\nt using (select) s on id = 2 when matched then delete'; execute E'select from -- merge into\n t'; end $$
with s as (select * from t where abs(id) = 1) merge into t using s on t.id = s.id when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (select) s on missing when matched then delete
select count(*) from t
do $$ begin merge into t using (select) s on missing when matched then delete; exception when undefined_column then update t set n = n + 1; end $$
create function fails() returns int language plpgsql as $$ begin merge into t using (select) s on missing when matched then delete; exception when undefined_column then return 1; end $$; update t set n = n + fails()
do $$ begin execute 'explain (analyze, verbose) merge into t using (values (3, 1), (30, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)'; execute 'explain merge into t using (values (3, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)'; end $$
table t

-- case: merge-plans-follow-definitions
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
set plan_cache_mode = force_generic_plan; prepare m (int) as merge into t using (values ($1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
create function pl(i int) returns bool language plpgsql as $$ begin merge into t using (values (i, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); return found; end $$; create function plain(i int) returns void language sql as $$ merge into t using (values (i, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n) $$; create function atomic(i int) returns void begin atomic merge into t using (values (i, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); end
execute m (1); select pl(2), plain(3), atomic(4)
B: begin; alter table t add more int default 3
execute m (7)
B: commit
select pl(8), plain(9), atomic(10)
B: select pl(8), plain(9), atomic(10)
B: begin; alter table t rename to former; create table t (id int primary key, n int)
merge into t using (values (1, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: commit
execute m (1); select pl(2), plain(3), atomic(4)
K: alter table t set (distribute_by = id, partitions = 4)
execute m (1); select pl(2), plain(3)
table t
table former
begin; merge into t using (values (1, 0), (2, 1), (50, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); alter table t add last int; merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n); rollback
table t
