-- case: self-reference-new-child-then-parent-deleted
create table t (id int primary key, n int references t on delete cascade); insert into t values (1, null), (2, null)
set enable_hashjoin = off; set enable_mergejoin = off
merge into t using (values (9, 1), (1, 0)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = s.n when not matched then insert values (s.id, s.n)
table t
merge into t using (values (2, 0), (8, 2)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = s.n when not matched then insert values (s.id, s.n)
table t

-- case: takes-key-of-row-deleted-during-wait
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 4) g
B: set enable_hashjoin = off; set enable_mergejoin = off
begin; delete from t where id = 2
B: merge into t using (values (1, 2), (2, 20)) s (id, n) on t.id = s.id when matched then update set id = s.n when not matched then insert values (s.n, 0)
commit
B: table t

-- case: check-comes-before-wait
create table t (id int primary key, n int check (n >= 0)); insert into t values (1, 1)
begin; update t set n = 100
B: merge into t using (values (1, 5)) s (id, n) on t.id = s.id when matched then update set n = t.n - s.n
commit
B: table t

-- case: check-comes-before-second-time
create table t (id int primary key, n int not null); insert into t values (1, 1)
set enable_hashjoin = off; set enable_mergejoin = off
merge into t using (values (1, 5), (1, null)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = s.n when not matched then insert values (s.id, s.n)

-- case: global-key-shifted-in-source-order
create table t (id int primary key, n int unique); insert into t values (3, 3), (2, 2), (1, 1)
K: alter table t set (distribute_by = id, partitions = 2)
set enable_hashjoin = off; set enable_mergejoin = off
merge into t using (values (3, 4), (2, 3), (1, 2), (9, 1)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = s.n when not matched then insert values (s.id, s.n)
table t

-- case: policy-that-reads-its-table
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 4) g
alter table t enable row level security, force row level security; create policy s on t for select using (id > (select 0)); create policy u on t for update using (id in (select id from t))
update t set n = 5 where id = 1
merge into t using (values (1, 5)) s (id, n) on t.id = s.id when matched then update set n = s.n
table t

-- case: select-is-scanned-again-with-other-setting
create table t (id int); insert into t values (1)
set standard_conforming_strings = off; select 'a\' as merged from /* all */ t
reset standard_conforming_strings

-- case: cached-select-is-scanned-again
create table t (id int); insert into t values (1)
set standard_conforming_strings = off
prepare q as select 'it\'s' as emergency from /* all */ t
reset standard_conforming_strings
alter table t add n int
execute q

-- case: ctid-bound-above-outer-join
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 4) g
select g from generate_series(1, 6) g left join t on id = g where t.ctid >= '(0,0)'
select g, t.ctid < '(9,0)' from generate_series(1, 6) g left join t on id = g

-- case: ctid-pages-with-last-offset
create table t (id int); insert into t select generate_series(1, 500)
select count(*) from (select id from t where ctid between '(0,1)' and '(0,291)' union all select id from t where ctid between '(1,1)' and '(4294967294,291)') s

-- case: ctid-range-in-function-and-with-lock
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 4) g
create function part(a tid, b tid) returns setof t language sql stable as $$ select * from t where ctid >= a and ctid < b $$
select * from part('(0,0)', '(9,0)')
select id from t where ctid >= '(0,0)' for update
create table copied as select * from t where ctid >= '(0,0)' and ctid < '(9,0)'
table copied

-- case: lo-manage-with-update-and-delete
create extension lo; create table t (id int primary key, n int, body lo)
K: alter table t set (distribute_by = id, partitions = 2)
create trigger tidy after update or delete on t for each row execute function lo_manage(body)
insert into t values (1, 1, lo_from_bytea(770001, 'a')), (2, 2, lo_from_bytea(770002, 'b'))
merge into t using (values (1, 0), (2, 5)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set n = s.n when not matched then insert values (s.id, s.n)
select lo_get(770001)
select lo_get(770002)
merge into t using (values (2, 103)) s (id, n) on t.id = s.id when matched and s.n = 0 then delete when matched then update set id = s.n
select lo_get(770002)

-- case: ctid-ranges-of-parts-with-joins-and-locks
create table t (id int primary key); insert into t select generate_series(1, 4)
K: alter table t set (distribute_by = id, partitions = 2)
select a.id, b.ctid < '(9,0)' from t a left join t b on a.id = b.id and b.id > 2
select id from t where ctid between '(0,1)' and format('(%s,291)', 0)::tid for update
select id from t where ctid < '(0,1)' or '(0,291)' < ctid

-- case: global-key-swapped-and-shifted-down
create table t (id int primary key, n int unique); insert into t select g, g from generate_series(1, 3) g
K: alter table t set (distribute_by = id, partitions = 2)
merge into t using (values (3, 1), (1, 3)) s (id, n) on t.id = s.id when matched then update set n = s.n
merge into t using (values (1, 3), (3, 1)) s (id, n) on t.id = s.id when matched then update set n = s.n
merge into t using (select) s on true when matched then update set n = n - 1
table t

-- case: deleted-row-is-matched-in-later-batch
create table t (id int primary key); insert into t select generate_series(1, 3)
create function rest() returns bigint language plpgsql as $$ begin return (select count(*) from t); end $$
merge into t using (values (1), (2), (1)) s (id) on t.id = s.id when matched and rest() > 0 then delete

-- case: stronger-action-after-wait
create table t (id int primary key, n int); insert into t values (1, 1), (2, 1)
begin; update t set n = id + 1
B: begin; merge into t using generate_series(1, 2) g on id = g when matched and n = 2 then delete when matched and n = 3 then update set id = 9 when matched then update set n = 0
commit
B: table t
select * from t for key share skip locked -- at once
B: commit

-- case: trigger-sends-moved-row-to-other-part
create table t (id int, kind int) partition by list (kind); create table a partition of t for values in (1); create table b (like t)
K: alter table b set (distribute_by = id, partitions = 4)
alter table t attach partition b for values in (2); insert into t select g, 1 from generate_series(1, 8) g
create function shift() returns trigger language plpgsql as $$ begin new.id = new.id + 100; return new; end $$; create trigger early before insert on b for each row execute function shift()
alter table t enable row level security, force row level security; create policy s on t for select using (true); create policy u on t for update using (true); create policy i on t for insert with check (kind = 1)
merge into t using generate_series(1, 9) g on id = g when matched then update set kind = 2 when not matched then insert values (g, 1)
table t

-- case: merge-behind-quotes-and-comments
create table t (id int primary key, n int); insert into t values (1, 1)
select 'a\', e'\'''/*', $x$ ' $$ $x$ as "'", 1 as a$b$; merge /* ' /* ; */ */ into /**/ only (t) using (select) s on true when matched then update set n = 2; select * from /* merge into */ t; merge into /**/ t using (select) s on true when matched then update set n = n + 1
do $$ begin execute e'select * from -- merge into\n t'; execute e'merge -- it''s\n into t using (select) s on true when matched then update set n = n * 2'; end $$
table t

-- case: merge-of-packed-columns-and-nan
do $$ begin execute (select 'create table t (id int primary key, x float8, ' || string_agg('c' || g || ' text', ', ') || ', f float8, n numeric(10,2), d date)' from generate_series(1, 300) g); end $$
insert into t (id, x, c300, f, n) values (1, 'NaN', 'a', 'NaN', 1), (2, 2, 'b', 'Infinity', 'NaN'), (3, 3, 'c', 3, 3)
merge into t using (values ('NaN'::float8), ('Infinity'), ('-Infinity')) s (f) on t.f = s.f when matched and n = 'NaN' then delete when matched then update set n = 'NaN', d = 'infinity' when not matched then insert (id, x, f) values (4, s.f, s.f)
K: alter table t set (distribute_by = id, partitions = 2)
begin; update t set c299 = 'meanwhile' where id = 1
B: merge into t using (values ('NaN'::float8), (3)) s (x) on t.x = s.x when matched and id = 3 then update set id = 12, f = 'NaN' when matched then update set c300 = c300 || c299
commit
B: select id, x, c299, c300, f, n, d, md5(t::text) from t

-- case: merge-locks-in-source-order
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 8) g
B: set enable_hashjoin = off; set enable_mergejoin = off; set enable_seqscan = off
begin; update t set n = 0 where id = 8
B: merge into t using (values (8, 1), (7, 1), (6, 1), (5, 1), (4, 1), (3, 1) order by 1 desc) s (id, n) on t.id = s.id when matched then update set n = s.n when not matched then insert values (s.id, s.n)
update t set n = 0 where id between 3 and 7 -- at once
commit
B: table t

-- case: merge-locks-in-source-order-distributed
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 8) g
K: alter table t set (distribute_by = id, partitions = 4)
B: set enable_hashjoin = off; set enable_mergejoin = off; set enable_seqscan = off
begin; update t set n = 0 where id = 8
B: merge into t using (values (8, 1), (7, 1), (6, 1), (5, 1), (4, 1), (3, 1) order by 1 desc) s (id, n) on t.id = s.id when matched then update set n = s.n when not matched then insert values (s.id, s.n)
update t set n = 0 where id between 3 and 7 -- at once
commit
B: table t

-- case: ctid-bound-from-subquery
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 8) g
select count(*) from t where ctid <= (select format('(%s,0)', relpages + 1)::tid from pg_class where oid = 't'::regclass)
select count(*) from generate_series(0, 3) p join t on t.ctid >= format('(%s,0)', p)::tid and t.ctid < format('(%s,0)', p + 1)::tid
