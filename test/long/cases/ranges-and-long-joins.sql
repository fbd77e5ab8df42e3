-- case: ctid-ranges-ordinary-with-key
create table t (id int primary key); insert into t select generate_series(1, 500)
analyze t
select relpages > 0 from pg_class where relname = 't'
B: select count(*), count(distinct id) from (select id from t where ctid between '(0,0)'::tid and '(1,0)'::tid union all select id from t where ctid between '(1,0)' and '(1000,0)' union all select id from only t where ctid between '(1000,0)' and '(4294967295,0)') parts
select id from t where '(0,0)' < ctid and ctid < '(100,0)' and id > 5 order by id limit 3
set plan_cache_mode = force_generic_plan; prepare part (tid, tid) as select count(*) from t where ctid >= $1 and ctid < $2
execute part ('(0,0)', '(100,0)')
execute part ('(100,0)', '(200,0)')
execute part (null, '(200,0)')

-- case: ctid-ranges-ordinary-without-key
create table t (id int); insert into t select generate_series(1, 500)
analyze t
select relpages > 0 from pg_class where relname = 't'
B: select count(*), count(distinct id) from (select id from t where ctid between '(0,0)'::tid and '(1,0)'::tid union all select id from t where ctid between '(1,0)' and '(1000,0)' union all select id from only t where ctid between '(1000,0)' and '(4294967295,0)') parts
select id from t where '(0,0)' < ctid and ctid < '(100,0)' and id > 5 order by id limit 3
set plan_cache_mode = force_generic_plan; prepare part (tid, tid) as select count(*) from t where ctid >= $1 and ctid < $2
execute part ('(0,0)', '(100,0)')
execute part ('(100,0)', '(200,0)')
execute part (null, '(200,0)')

-- case: ctid-ranges-distributed-with-key
create table t (id int primary key); insert into t select generate_series(1, 500)
K: alter table t set (distribute_by = id, partitions = 4)
analyze t
select relpages > 0 from pg_class where relname = 't'
B: select count(*), count(distinct id) from (select id from t where ctid between '(0,0)'::tid and '(1,0)'::tid union all select id from t where ctid between '(1,0)' and '(1000,0)' union all select id from only t where ctid between '(1000,0)' and '(4294967295,0)') parts
select id from t where '(0,0)' < ctid and ctid < '(100,0)' and id > 5 order by id limit 3
set plan_cache_mode = force_generic_plan; prepare part (tid, tid) as select count(*) from t where ctid >= $1 and ctid < $2
execute part ('(0,0)', '(100,0)')
execute part ('(100,0)', '(200,0)')
execute part (null, '(200,0)')

-- case: ctid-ranges-distributed-without-key
create table t (id int); insert into t select generate_series(1, 500)
K: alter table t set (distribute_by = id, partitions = 4)
analyze t
select relpages > 0 from pg_class where relname = 't'
B: select count(*), count(distinct id) from (select id from t where ctid between '(0,0)'::tid and '(1,0)'::tid union all select id from t where ctid between '(1,0)' and '(1000,0)' union all select id from only t where ctid between '(1000,0)' and '(4294967295,0)') parts
select id from t where '(0,0)' < ctid and ctid < '(100,0)' and id > 5 order by id limit 3
set plan_cache_mode = force_generic_plan; prepare part (tid, tid) as select count(*) from t where ctid >= $1 and ctid < $2
execute part ('(0,0)', '(100,0)')
execute part ('(100,0)', '(200,0)')
execute part (null, '(200,0)')

-- case: join-of-62-tables
create table t (id int primary key, n int)
insert into t select g, g from generate_series(1, 2000) g
analyze t
select count(t62.n) from t t1 left join t t2 on t2.id = t1.n left join t t3 on t3.id = t2.n left join t t4 on t4.id = t3.n left join t t5 on t5.id = t4.n left join t t6 on t6.id = t5.n left join t t7 on t7.id = t6.n left join t t8 on t8.id = t7.n left join t t9 on t9.id = t8.n left join t t10 on t10.id = t9.n left join t t11 on t11.id = t10.n left join t t12 on t12.id = t11.n left join t t13 on t13.id = t12.n left join t t14 on t14.id = t13.n left join t t15 on t15.id = t14.n left join t t16 on t16.id = t15.n left join t t17 on t17.id = t16.n left join t t18 on t18.id = t17.n left join t t19 on t19.id = t18.n left join t t20 on t20.id = t19.n left join t t21 on t21.id = t20.n left join t t22 on t22.id = t21.n left join t t23 on t23.id = t22.n left join t t24 on t24.id = t23.n left join t t25 on t25.id = t24.n left join t t26 on t26.id = t25.n left join t t27 on t27.id = t26.n left join t t28 on t28.id = t27.n left join t t29 on t29.id = t28.n left join t t30 on t30.id = t29.n left join t t31 on t31.id = t30.n left join t t32 on t32.id = t31.n left join t t33 on t33.id = t32.n left join t t34 on t34.id = t33.n left join t t35 on t35.id = t34.n left join t t36 on t36.id = t35.n left join t t37 on t37.id = t36.n left join t t38 on t38.id = t37.n left join t t39 on t39.id = t38.n left join t t40 on t40.id = t39.n left join t t41 on t41.id = t40.n left join t t42 on t42.id = t41.n left join t t43 on t43.id = t42.n left join t t44 on t44.id = t43.n left join t t45 on t45.id = t44.n left join t t46 on t46.id = t45.n left join t t47 on t47.id = t46.n left join t t48 on t48.id = t47.n left join t t49 on t49.id = t48.n left join t t50 on t50.id = t49.n left join t t51 on t51.id = t50.n left join t t52 on t52.id = t51.n left join t t53 on t53.id = t52.n left join t t54 on t54.id = t53.n left join t t55 on t55.id = t54.n left join t t56 on t56.id = t55.n left join t t57 on t57.id = t56.n left join t t58 on t58.id = t57.n left join t t59 on t59.id = t58.n left join t t60 on t60.id = t59.n left join t t61 on t61.id = t60.n left join t t62 on t62.id = t61.n

-- case: long-joins-ordinary
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 300) g
analyze t; set jit = off; create function answer(query text) returns bigint language plpgsql as $$ declare n bigint; begin execute query into n; return n; end $$
select answer('select count(t70.n) from t t1 ' || (select string_agg(format('left join t t%s on t%1$s.id = t1.id', g, g - 1), ' ') from generate_series(2, 70) g) || ' where t1.n = least(t1.n' || (select string_agg(format(', t%s.n', g, g - 1), ' ') from generate_series(2, 70) g) || ')')
select answer('select count(*) from t t1 ' || (select string_agg(format('join t t%s on t%1$s.id = t%s.n', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t t1 where true ' || (select string_agg(format('and exists (select from t t%s where t%1$s.id = t1.n + %s)', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t t1 where true ' || (select string_agg(format('and n not in (select id from t where id = %s)', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t where id in ' || repeat('(select n from t where id in ', 70) || '(1, 2)' || repeat(')', 70))
select answer('select count(*) from t where id not in ' || repeat('(select n from t where id not in ', 70) || '(1, 2)' || repeat(')', 70))
do $$ begin execute 'create view chain as select t1.id, t40.n from t t1 ' || (select string_agg(format('left join t t%s on t%1$s.id = t%s.n', g, g - 1), ' ') from generate_series(2, 40) g); end $$
select sum(b.n) from chain a join chain b on b.id = a.n
select sum(n) from chain where id not in (select n from chain where id < 9)
update t set n = b.n + 1 from chain a join chain b on b.id = a.n where t.id = a.id and t.id = 7
delete from t using chain a join chain b on b.id = a.n where t.id = b.n and a.id = 7 returning t.id

-- case: long-joins-distributed
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 300) g
K: alter table t set (distribute_by = id, partitions = 2)
analyze t; set jit = off; create function answer(query text) returns bigint language plpgsql as $$ declare n bigint; begin execute query into n; return n; end $$
select answer('select count(t70.n) from t t1 ' || (select string_agg(format('left join t t%s on t%1$s.id = t1.id', g, g - 1), ' ') from generate_series(2, 70) g) || ' where t1.n = least(t1.n' || (select string_agg(format(', t%s.n', g, g - 1), ' ') from generate_series(2, 70) g) || ')')
select answer('select count(*) from t t1 ' || (select string_agg(format('join t t%s on t%1$s.id = t%s.n', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t t1 where true ' || (select string_agg(format('and exists (select from t t%s where t%1$s.id = t1.n + %s)', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t t1 where true ' || (select string_agg(format('and n not in (select id from t where id = %s)', g, g - 1), ' ') from generate_series(2, 70) g))
select answer('select count(*) from t where id in ' || repeat('(select n from t where id in ', 70) || '(1, 2)' || repeat(')', 70))
do $$ begin execute 'create view chain as select t1.id, t40.n from t t1 ' || (select string_agg(format('left join t t%s on t%1$s.id = t%s.n', g, g - 1), ' ') from generate_series(2, 40) g); end $$
select sum(b.n) from chain a join chain b on b.id = a.n
select sum(n) from chain where id not in (select n from chain where id < 9)
update t set n = b.n + 1 from chain a join chain b on b.id = a.n where t.id = a.id and t.id = 7
delete from t using chain a join chain b on b.id = a.n where t.id = b.n and a.id = 7 returning t.id
