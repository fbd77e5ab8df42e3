-- case: merge-from-staging-table
create table stock (id int)
merge into stock s using (values (1)) v (id) on s.id = v.id when not matched then insert values (v.id)
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
merge into stock using (select a.id from t a left join t unused on unused.id = a.n where a.n in (select id from t)) v on stock.id = v.id when matched then delete when not matched then insert values (v.id)
merge into t using (values (1, 0), (2, 5), (9, 9)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: table t
merge into t using (values (2, 1), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (20, 1), (20, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
merge into t using (values (2, 0), (2, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then do nothing when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
B: merge into t using (values (3, 30), (4, 41), (5, 52), (7, 7)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.id)
table t

-- case: merge-after-a-wait
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 4)
begin; delete from t where id = 1; update t set n = 100 where id = 2; update t set id = 33 where id = 3; update t set n = 50 where id = 4
B: merge into t using (values (2, 1)) s (id, n) on t.id = s.id when matched and t.n > 5 then delete -- at once
B: merge into t using (values (1, 1), (2, 1), (3, 1), (4, 1), (5, 1)) s (id, n) on t.id = s.id when matched and t.n = 100 then delete when matched then update set n = t.n + s.n when not matched then insert values (s.id, s.n)
commit
B: table t

-- case: read-table-with-key-by-ctid-range
-- DuckDB's scanner reads analyzed tables in this way.
create table crate (id int primary key)
insert into crate values (1), (2)
select count(*) from crate where ctid >= '(0,0)' and ctid <= '(999999,0)'
