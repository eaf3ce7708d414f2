SET sql_log_bin = 0;
CREATE DATABASE IF NOT EXISTS shop;
GRANT ALL ON shop.* TO 'app'@'%' IDENTIFIED BY 'app';
GRANT ALL ON *.* TO 'failover'@'%' IDENTIFIED BY 'failover';
GRANT REPLICATION SLAVE ON *.* TO 'repl'@'%' IDENTIFIED BY 'repl';
