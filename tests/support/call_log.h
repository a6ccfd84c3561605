/* tests/support/call_log.h - Logs the calls that change or flush files, one line each, with absolute names:
 *
 *     write FILE        also a change of its length      flush FILE        fsync, fdatasync, or a write with O_DSYNC
 *     create NAME       a directory or a link            syncfs FILE
 *     rename FROM TO                                     write-back FILE   sync_file_range
 *     remove NAME       attribute FILE NAME              unmount DIRECTORY
 *
 * flushes.h and tests/e2e/flushes/lib_flushes.sh judge the order. */
#ifndef TESTS_SUPPORT_CALL_LOG_H
#define TESTS_SUPPORT_CALL_LOG_H

/* Once in a process. Without this call, the log is the file that $SHOAL_CALL_LOG names, if any. */
void call_log_open(const char *path);

void call_log_fail_next_write(int error); /* write() to a file; a positive errno */
void call_log_refuse_aio(bool refuses);   /* io_setup() fails */

#endif /* TESTS_SUPPORT_CALL_LOG_H */
