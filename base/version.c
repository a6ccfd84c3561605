#include "base/version.h"

const char shoal_version[] = VERSION;
