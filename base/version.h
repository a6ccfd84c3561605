/* base/version.h - Declares the version of this release, such as "0.2.0". CMakeLists.txt sets
 * it. */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

extern const char shoal_version[];

#endif /* BASE_VERSION_H */
