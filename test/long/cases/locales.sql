-- case: database-collation-version
create database versioned_version template template0 locale_provider icu icu_locale 'de' collation_version '1.2'
select datcollversion from pg_database where datname = 'versioned_version'
alter database versioned_version refresh collation version
B: select datcollversion = pg_database_collation_actual_version(oid) from pg_database where datname = 'versioned_version'

-- case: copy-collation-version-on-both-nodes
create database versioned_mould template template0 locale_provider icu icu_locale 'de'
create database versioned_cast template versioned_mould collation_version '1.2'
select datcollversion from pg_database where datname = 'versioned_cast'
B: select datcollversion from pg_database where datname = 'versioned_cast'

-- case: collation-demands-in-savepoints
begin; savepoint s; create collation a (locale = 'C.utf8'); rollback to s; create collation a (lc_collate = 'POSIX', lc_ctype = 'C.utf8'); create table t (w text collate a primary key); insert into t values ('a')
B: select count(*) >= 0 from pg_locks -- at once
commit
create collation if not exists a (lc_collate = 'C', lc_ctype = 'xx_YY')
B: table t
