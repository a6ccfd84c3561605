/* runtime/stream_source.h - Names the streams of a container's output. Pure code includes this file, because it
 * cannot include runtime.h. */
#ifndef RUNTIME_STREAM_SOURCE_H
#define RUNTIME_STREAM_SOURCE_H

enum stream_source { STREAM_STDOUT = 1, STREAM_STDERR = 2 }; /* a tty has only STREAM_STDOUT */

#endif /* RUNTIME_STREAM_SOURCE_H */
