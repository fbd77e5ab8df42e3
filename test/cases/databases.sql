-- case: clone-own-database
create database apps_mould template template0 locale_provider icu icu_locale 'sv'
B: create database apps_cast template apps_mould
select datname, datlocprovider, datallowconn from pg_database where datname ~ '^apps_'
create database apps_cast template apps_mould
create database apps_other template apps_nowhere
create database apps_other template apps_mould locale 'C'
create database apps_other template template0 locale 'xx_YY.UTF-8'
create database apps_other template template0 locale_provider icu
create database apps_other template template0 locale_provider other
begin; create database apps_other template apps_mould
rollback
drop database if exists apps_cast
drop database apps_mould
