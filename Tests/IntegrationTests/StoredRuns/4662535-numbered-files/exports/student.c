/* student.c: a generator that dmd2 has distilled.
   Run numbered-files, step 10, average weights, dmd2 1.0.0.
   Values: examples (3), the last dimension fastest. Conditions: energy.npy (1).

   Compile this file with any C99 or C++ compiler, and link the math library:

       cc -O2 -c student.c

   It needs no other file and allocates no memory. Any number of threads may call it. A call takes
   2 KiB of stack.

   In C and C++, these lines declare the functions below:

       #define STUDENT_HEADER
       #include "student.c"

   In Fortran, this interface does:

       interface
         integer(c_int) function student_generate(conditions, seed, number, values) bind(c)
           use, intrinsic :: iso_c_binding
           real(c_float), intent(in) :: conditions(1)
           integer(c_int64_t), value :: seed, number
           real(c_float), intent(out) :: values(3)
         end function
       end interface
*/
#ifndef STUDENT_C
#define STUDENT_C

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The lengths of the arrays. */
enum {
    student_condition_count = 1,
    student_value_count = 3,
    student_noise_count = 3
};

/* Makes an example. Conditions and values have the units of the data. Each `number` of a `seed` gives another
   example, always the same. Returns 0, or 1 if the conditions cannot be used. */
int student_generate(const float *conditions, uint64_t seed, uint64_t number, float *values);

/* Makes an example from `noise`, which you fill with numbers of the standard normal distribution. */
int student_generate_from_noise(const float *conditions, const float *noise, float *values);

#ifdef __cplusplus
}
#endif
#endif

#ifndef STUDENT_HEADER
#include <math.h>
#include <stddef.h>

extern const float student_constants[192];
extern const int student_places[1];

/* The weights are float32 numbers, written as the characters of wide strings. Compilers read these twenty times as
   fast as a list of numbers. 128 weights lead from eight inputs to sixteen outputs. The last 128 places of each
   string are empty, because a zero ends it. */
extern const union student_weights {
    wchar_t text[1][4096];
    float numbers[1 * 4096];
} student_weights;

/* A linear layer: outputs = bias + weights inputs. Its weights begin with number `block` of the blocks of 128. */
static void student_linear(int block, const float *bias, const float *inputs, int input_count, float *outputs,
                          int output_count)
{
    int first, i, j;
    for (first = 0; first < output_count; first += 16) {
        float sum[16];
        for (j = 0; j < 16; ++j) sum[j] = bias[first + j];
        for (i = 0; i < input_count; i += 8, ++block) {
            const float *x = inputs + i, *w = student_weights.numbers + 128 * (size_t)(block + block / 31);
            const float x0 = x[0], x1 = x[1], x2 = x[2], x3 = x[3], x4 = x[4], x5 = x[5], x6 = x[6], x7 = x[7];
            for (j = 0; j < 16; ++j)
                sum[j] += ((x0 * w[j] + x1 * w[j + 16]) + (x2 * w[j + 32] + x3 * w[j + 48]))
                    + ((x4 * w[j + 64] + x5 * w[j + 80]) + (x6 * w[j + 96] + x7 * w[j + 112]));
        }
        for (j = 0; j < 16; ++j) outputs[first + j] = sum[j];
    }
}

int student_generate_from_noise(const float *conditions, const float *noise, float *values)
{
    int i;
    for (i = 0; i < 1; ++i) if (!isfinite(conditions[i])) return 1;
    float v5[16] = {0};
    v5[0] = (conditions[0] - 65.0f) / 34.520527f;
    float v8[16] = {0};
    for (i = 0; i < 3; ++i) v8[i] = noise[i] * 2.5f;
    float v10[16] = {0};
    for (i = 0; i < 3; ++i) v10[i] = v8[i] * 0.39223227f;
    float v16[16] = {0};
    v16[0] = (v5[0] * 0.0f) + 1.0f;
    float v17[16] = {0};
    v17[0] = v5[0];
    v17[1] = v16[0];
    float v18[16] = {0};
    student_linear(0, student_constants + 16, v17, 2, v18, 8);
    float v19[16] = {0};
    for (i = 0; i < 8; ++i) v19[i] = student_constants[i] + v18[i];
    float v21[16] = {0};
    for (i = 0; i < 8; ++i) v21[i] = v19[i] * (1 / (1 + expf(-v19[i])));
    float v23[16] = {0};
    for (i = 0; i < 3; ++i) v23[i] = v10[i] * 1.0f;
    float v27[16] = {0};
    for (i = 0; i < 3; ++i) v27[i] = v10[i] * 2.0f;
    float v31[16] = {0};
    for (i = 0; i < 3; ++i) v31[i] = v10[i] * 4.0f;
    float v35[16] = {0};
    for (i = 0; i < 3; ++i) v35[i] = v10[i] * 8.0f;
    float v38[32] = {0};
    for (i = 0; i < 3; ++i) v38[i] = v10[i];
    for (i = 0; i < 3; ++i) v38[i + 3] = cosf(v23[i]);
    for (i = 0; i < 3; ++i) v38[i + 6] = sinf(v23[i]);
    for (i = 0; i < 3; ++i) v38[i + 9] = cosf(v27[i]);
    for (i = 0; i < 3; ++i) v38[i + 12] = sinf(v27[i]);
    for (i = 0; i < 3; ++i) v38[i + 15] = cosf(v31[i]);
    for (i = 0; i < 3; ++i) v38[i + 18] = sinf(v31[i]);
    for (i = 0; i < 3; ++i) v38[i + 21] = cosf(v35[i]);
    for (i = 0; i < 3; ++i) v38[i + 24] = sinf(v35[i]);
    float v39[16] = {0};
    student_linear(1, student_constants + 32, v38, 27, v39, 8);
    float v41[16] = {0};
    for (i = 0; i < 8; ++i) v41[i] = v39[i] * (1 / (1 + expf(-v39[i])));
    float v42[16] = {0};
    student_linear(5, student_constants + 48, v41, 8, v42, 8);
    float v43[16] = {0};
    student_linear(6, student_constants + 64, v21, 8, v43, 8);
    float v44[16] = {0};
    for (i = 0; i < 8; ++i) v44[i] = v42[i] + v43[i];
    float v46[16] = {0};
    for (i = 0; i < 8; ++i) v46[i] = v44[i] * (1 / (1 + expf(-v44[i])));
    float v47[16] = {0};
    student_linear(7, student_constants + 80, v46, 8, v47, 8);
    float v48[16] = {0};
    for (i = 0; i < 8; ++i) v48[i] = v39[i] + v47[i];
    float v50[16] = {0};
    for (i = 0; i < 8; ++i) v50[i] = v48[i] * (1 / (1 + expf(-v48[i])));
    float v51[16] = {0};
    student_linear(8, student_constants + 96, v50, 8, v51, 8);
    float v52[16] = {0};
    student_linear(9, student_constants + 112, v21, 8, v52, 8);
    float v53[16] = {0};
    for (i = 0; i < 8; ++i) v53[i] = v51[i] + v52[i];
    float v55[16] = {0};
    for (i = 0; i < 8; ++i) v55[i] = v53[i] * (1 / (1 + expf(-v53[i])));
    float v56[16] = {0};
    student_linear(10, student_constants + 128, v55, 8, v56, 8);
    float v57[16] = {0};
    for (i = 0; i < 8; ++i) v57[i] = v48[i] + v56[i];
    float v59[16] = {0};
    for (i = 0; i < 8; ++i) v59[i] = v57[i] * (1 / (1 + expf(-v57[i])));
    float v60[16] = {0};
    student_linear(11, student_constants + 144, v59, 8, v60, 3);
    for (i = 0; i < 3; ++i) values[i] = (((v8[i] * 0.03846154f) + (v60[i] * 0.49029034f)) * student_constants[i + 160]) + student_constants[i + 176];
    return 0;
}

/* Numbers of the standard normal distribution: Philox 4x32 with 10 rounds (Salmon et al. 2011), then Box and Muller
   1958. */
static void student_fill(float *noise, int count, uint64_t seed, uint64_t draw, uint64_t number)
{
    int first, part, round, k;
    uint64_t key = seed + (18 + (draw << 32)) * 0x9E3779B97F4A7C15u;
    key = (key ^ key >> 30) * 0xBF58476D1CE4E5B9u;
    key = (key ^ key >> 27) * 0x94D049BB133111EBu;
    key ^= key >> 31;
    for (first = 0; first < count; first += 32) {
        for (part = 0; part < 8; ++part) {
            uint32_t x[4] = {(uint32_t)(first / 4 + part), (uint32_t)number, 0, (uint32_t)(number >> 32)};
            uint32_t k0 = (uint32_t)key, k1 = (uint32_t)(key >> 32);
            for (round = 0; round < 10; ++round) {
                const uint64_t a = (uint64_t)x[0] * 0xD2511F53u, b = (uint64_t)x[2] * 0xCD9E8D57u;
                x[0] = (uint32_t)(b >> 32) ^ x[1] ^ k0;
                x[1] = (uint32_t)b;
                x[2] = (uint32_t)(a >> 32) ^ x[3] ^ k1;
                x[3] = (uint32_t)a;
                k0 += 0x9E3779B9u;
                k1 += 0xBB67AE85u;
            }
            for (k = 0; k < 2; ++k) {
                const double radius = sqrt(-2 * log(((x[k] >> 9) + 0.5) / 8388608));
                const double angle = 6.283185307179586 * (x[2 + k] >> 8) / 16777216;
                const int place = first + 2 * part + k;
                if (place < count) noise[place] = (float)(radius * cos(angle));
                if (place + 16 < count) noise[place + 16] = (float)(radius * sin(angle));
            }
        }
    }
}

int student_generate(const float *conditions, uint64_t seed, uint64_t number, float *values)
{
    float noise[3];
    int call;
    for (call = 0; call < 1; ++call)
        student_fill(noise + call * 3, 3, seed, (uint64_t)call, number);
    return student_generate_from_noise(conditions, noise, values);
}

const float student_constants[192] = {
-0.20435055f,-0.14795169f,-0.60990477f,-0.24895164f,-0.08611896f,-0.23379573f,0.40613782f,0.4591792f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.21002546f,0.07639876f,-0.07063733f,0.014650786f,-0.0068008825f,-0.06440884f,0.030046985f,0.1700974f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
0.07378284f,-0.085895225f,-0.049830325f,-0.2710114f,-0.14097734f,-0.3007032f,0.16158691f,0.13477853f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
0.033102673f,-0.17465502f,0.26966006f,0.078994915f,-0.07227124f,0.104844905f,0.25701532f,0.1417577f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.0951649f,-0.12001999f,-0.044924915f,0.060566276f,0.012549033f,0.035995483f,0.11752189f,0.04222624f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.08681244f,0.17022462f,-0.14422014f,-0.033349946f,0.08432768f,-0.10794814f,-0.019120708f,0.03398062f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.031286832f,-0.028854426f,0.33558035f,0.20438966f,-0.29777688f,0.1278103f,0.015799232f,0.102009624f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.078044996f,-0.13774788f,-0.037899494f,-0.112640455f,0.00015232785f,0.033105485f,0.12984897f,0.039668977f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
-0.12869114f,0.0038674183f,0.121182874f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
69.0358f,4.1431713f,3.105655f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,
64.9697f,1.9919901f,-0.1516298f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f,0.0f};

const int student_places[1] = {
0};

const union student_weights student_weights = {{
L"\xbf09a640\x3f4141c2\x3f2636de\xbf4452a0\x3e9ed988\xbf151e96\x3f64b75e\xbf4a89c4\x0\x0\x0\x0\x0\x0\x0\x0\xbe842c9c\x3f0278b4\x3ec5885c\xbee898a5\x3e9218d8\x3ee5a9be\xbdf35200\x3d9c6218\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbe62a198\xbf0a0f5c\xbf3473c8\x3e4b4586\xbbc73fe8\x3e3fa032\xbcf6665e\xbe5e5684\x0\x0\x0\x0\x0\x0\x0\x0\x3ad27123\xbde1f6c4\xbe2409e2\x3b8e44c2\xbe0c99ea\xbd40befa\x3e67bf12\x3e926f11\x0\x0\x0\x0\x0\x0\x0\x0\x3dc343e4\xbca4436a\x3e157d36\x3e2fe784\x3de0852e\xbe2977a5\x3de20342\xbe0bcc5a\x0\x0\x0\x0\x0\x0\x0\x0\x3e23e136\xbd135895\xbe024a3b\x3d465b06\x3c9d13e9\x3da91028\x3d50bf3c\x3d10928e\x0\x0\x0\x0\x0\x0\x0\x0\x3cc2a006\x3e34ea34\x3dd25211\x3ea0cbaa\x3ed13890\x3ef71f34\xbf224762\xbf116306\x0\x0\x0\x0\x0\x0\x0\x0\x3d937e1c\xbe8d6f13\xbeb89c83\x3e0d8786\xbe8679ac\x3e4824f5\x3e2c46d8\x3e6608f5\x0\x0\x0\x0\x0\x0\x0\x0\xbeff53e6\xbe5f0c1a\xbeb1ae2b\x3eca90f8\x3e884e60\xbe515555\x3d7dba8e\xbe4e2fea\x0\x0\x0\x0\x0\x0\x0\x0\x3d4d5b16\x3ea8842c\x3ec3b4b5\x3e65eeee\x3edfd162\x3f02c928\xbf19e8ff\xbf2e93c7\x0\x0\x0\x0\x0\x0\x0\x0"
L"\x3ea979d6\xbece5f1a\x3dfd6c4a\xbd410472\xbdcd950c\x3e94ce7e\x3eb3494f\xbe7148d6\x0\x0\x0\x0\x0\x0\x0\x0\x3e468edc\xbd3e77dc\xbe145000\xbec83384\xbecf5736\x3dde24ad\xbd9aa405\x3d9c8a69\x0\x0\x0\x0\x0\x0\x0\x0\x3e15755a\x3e1ff7a0\x3de795b3\xbe5fd208\x3ea6c9d0\x3e255dc8\xbe84da54\xbe82b092\x0\x0\x0\x0\x0\x0\x0\x0\xbdd03a9c\x3e635431\xbc89fd2f\xbdfc74fe\xbe0ab54c\x3e0aee1a\xbd7da5a6\xbd75240a\x0\x0\x0\x0\x0\x0\x0\x0\xbf54d11b\x3ddf5e52\x3e27aab3\x3efeb591\x3ed9a660\xbe2a4c47\xbe205f86\x3d31b1b6\x0\x0\x0\x0\x0\x0\x0\x0\x3e11d6f1\x3d2ec2a0\x3d869c7c\xbd14671a\x3e26c09e\x3e9f6016\xbe841cb4\xbe3e2050\x0\x0\x0\x0\x0\x0\x0\x0\x3ee6ca36\xbd83fe4c\x3e5673c1\x3e51dac1\xbc245738\x3b8e21c9\x3e5799ca\xbe34f8e8\x0\x0\x0\x0\x0\x0\x0\x0\xbe3caebc\x3e16636e\xbd17c773\xbdd1b433\xbcfd3d2e\x3d240001\x3c6c1dd9\xbdd837cc\x0\x0\x0\x0\x0\x0\x0\x0"
L"\x3d875ef3\x3d7ddd28\xbdfc1c4f\xbdbfe268\xbd7da8e6\xbdc6b708\x3cebd97a\xbde945ae\x0\x0\x0\x0\x0\x0\x0\x0\xbd4ba26b\x3df842bc\xbbaa46ba\xbc3e4c75\x3defb658\x3d76725e\xbdb1aa94\xbced0e10\x0\x0\x0\x0\x0\x0\x0\x0\xbe3d7692\x3df76a5a\xbd798018\xbe9b39c8\xbe69073a\x3e3e3c86\xbe3b0eee\x3d9dc4c8\x0\x0\x0\x0\x0\x0\x0\x0\xbd944490\xbd882406\xbe06c28d\xbd920f97\x3d6bc761\xbd71effe\x3dbf8c31\x3e8c4f23\x0\x0\x0\x0\x0\x0\x0\x0\x3e73e1c2\xbdc22eb9\x3e389422\x3e7e3be1\x3cab1df6\x3de3d1cf\x3e4d3bae\xbd984863\x0\x0\x0\x0\x0\x0\x0\x0\x3d35d979\xbd14b534\xbb23467a\xbd906234\xbdad3dec\x3d45b5ee\x3daceb50\x3d872c5e\x0\x0\x0\x0\x0\x0\x0\x0\x3dd5b554\x3b88d9a4\xba869b36\x3e0270f6\x3dcf78ca\xbd6e77e2\xbd8a0470\xbcfb688e\x0\x0\x0\x0\x0\x0\x0\x0\x3ce6d1c5\x3ca2807a\xbd7f13d4\xbe1674e4\x3d54a000\xbd706760\xbd432441\xbd6b12a8\x0\x0\x0\x0\x0\x0\x0\x0"
L"\x3cf0419d\xbdee9df1\xbd40f273\x3dfa0b5d\x3d3a40b4\x3d73b439\xbd007a1a\xbcb1567c\x0\x0\x0\x0\x0\x0\x0\x0\x3d76ff70\xbd17413e\x3ce73928\xbc7878ca\x3b79974c\xbd6a8a17\xbe10ecc2\xbd5c0dda\x0\x0\x0\x0\x0\x0\x0\x0\x3d7d8b88\x3cab8628\x3d821df9\xbd54527b\x3c8dce23\x3d19ffa1\x3e293402\x3d79fab4\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbe431293\x3e6c3c45\x3f1bf5d2\x3e575450\xbe063661\x3d7f8348\xbbbc8910\x3e05937c\x0\x0\x0\x0\x0\x0\x0\x0\xbd96d3db\xbe5f7224\x3ed2a78e\xbe4e49d0\xbf007034\x3e4cb696\xbde95c14\x3e097af8\x0\x0\x0\x0\x0\x0\x0\x0\xbebb7acf\x3df14562\x3d849b05\x3e05e5af\xbf392158\x3d249f4f\xbe30aa26\xbeab7494\x0\x0\x0\x0\x0\x0\x0\x0\xbe496584\xbbb33f2a\xbee2acbe\xbea5022c\x3d5db2c9\xbdcaf786\x3d366b65\xbe21616d\x0\x0\x0\x0\x0\x0\x0\x0\xbda5dfd8\xbddb5869\xbf0db092\xbe2c8238\xbeb1a435\xbedd30da\xbed6bfa2\xbe6ea800\x0\x0\x0\x0\x0\x0\x0\x0\x3de509dc\x3e35b3b0\xbc137824\xbeedefec\xbe3e1ee6\xbcbf75d0\x3dec526c\x3e11bb14\x0\x0\x0\x0\x0\x0\x0\x0\xbd87a7de\xbe19f788\x3da7caa6\x3e8c3135\x3eb0dfb2\xbe948892\xbed29a65\xbe0f494e\x0\x0\x0\x0\x0\x0\x0\x0\x3e516144\xbde7510b\x3de8ec84\x3e0cb19e\x3efbdf4b\x3c0be1d2\xbdd9be7c\x3e0d9287\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbc910a7a\xbca53372\xbec2ff1f\x3e6de840\xbec1536a\x3ef2b0b6\xbe2c903d\x3abbb8e3\x0\x0\x0\x0\x0\x0\x0\x0\x3e9bda80\x3e027e6e\x3f0f2c36\xbd7564d4\xbcbabbfa\xbece9672\xbd3c87f4\x3ebdbe08\x0\x0\x0\x0\x0\x0\x0\x0\x3e53c53f\x3efea22d\x3ef0e1ec\x3cd8c8f1\xbeb8c732\x3da00c1b\xbd362684\x3d827a24\x0\x0\x0\x0\x0\x0\x0\x0\xbcdc1cf0\xbe382d58\xbed3fa1c\x3f0c9363\x3d2ec1c4\x3f051d8c\xbea0308b\x3e549d8d\x0\x0\x0\x0\x0\x0\x0\x0\xbe8b4064\xbdf67cf2\x3e0fe2da\x3d8b7fbc\x3ea4240a\xbf255cbb\x3d2a8e66\xbe3fd093\x0\x0\x0\x0\x0\x0\x0\x0\x3bffec87\xbec0bd9e\xbe8604b2\x3e96133e\x3e645aba\xbcbd2e7c\xbe9eea85\xbdf7ad12\x0\x0\x0\x0\x0\x0\x0\x0\xbc878fe3\x3f0e28b2\x3f08c1a3\xbe8994db\xbedd43b6\x3b94c86f\x3ecbefa9\x3ef0923a\x0\x0\x0\x0\x0\x0\x0\x0\xbee21d70\xbd564578\xbf1d46ae\x3ec7fc3c\x3ac80eb6\x3f1ed7a0\xbeb7b6d5\xbf1ea329\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbe0dd831\x3db0bd82\x3db633fe\xbe488614\xbd64640e\x3e0fa5e0\xbc7d776d\xbb5e6db0\x0\x0\x0\x0\x0\x0\x0\x0\xbcdca238\x3e54abd4\x3e063a7a\xbebbe689\xbe8d42ac\xbd44cc78\xbd941500\xbd3d2065\x0\x0\x0\x0\x0\x0\x0\x0\xbef08d32\x3eaa686c\x3ef1fb1d\xbd99fa1c\xbd8a3df4\xbda403f8\x3d149171\x3df14f46\x0\x0\x0\x0\x0\x0\x0\x0\x3e7d4724\xbdc2eafe\x3cdc62da\x3dc9aaa0\x3e22df74\x3e41fb2e\x3d66ba88\x3d5bcbce\x0\x0\x0\x0\x0\x0\x0\x0\xbd1e5930\xbe079d44\xbe1caa58\x3e218eea\xbd5751fa\xbe250e0e\x3dd5c5b3\x3e37ec00\x0\x0\x0\x0\x0\x0\x0\x0\x3ec11c49\xbd24c133\xbdad349f\x3c1c2db3\x3e47fa03\x3e2d2154\xbe280af2\xbd57ced8\x0\x0\x0\x0\x0\x0\x0\x0\xbedae8ce\x3de7351b\x3e106953\xbe8f9c60\xbe3ee9c7\x3e5fabd2\x3d42ea30\xbc713afc\x0\x0\x0\x0\x0\x0\x0\x0\xbe7af59c\x3e00da9f\x3e6b14be\xbe84632d\xbdf75020\x3e11e9ac\xbc9fc06c\xbccb7f58\x0\x0\x0\x0\x0\x0\x0\x0"
L"\x3e38508f\x3eafd3b1\xbe0c0f82\x3e786efa\x3dbe1430\xbeb7a735\xbed5d335\x3e8d27c8\x0\x0\x0\x0\x0\x0\x0\x0\xbde60e08\xbea3c794\x3c61acf2\xbcac2396\x3eea548d\xbdc2eac8\x3ea56042\x3eb86879\x0\x0\x0\x0\x0\x0\x0\x0\xbc4eacc6\xbe217731\x3e0027f2\x3d9a2c24\xbeb9dfc8\x3de0fe84\xbe4c27dc\x3e53cdb0\x0\x0\x0\x0\x0\x0\x0\x0\x3ef22e86\x3da5c060\xbea64473\x3cdc0f19\xbf6555d3\x3e7b5018\x3dd0396e\x3e711080\x0\x0\x0\x0\x0\x0\x0\x0\x3ed4b0cd\xbf189835\x3deb1ec8\xbeaaf75a\xbea48c2c\x3f002cd7\x3eadc0dc\xbdd3b3c6\x0\x0\x0\x0\x0\x0\x0\x0\x3e1b4c48\xbebc0394\x3ee5239a\xbe40b6ea\x3caf0ab4\x3dc5a504\x3e91c79d\x3e89fd84\x0\x0\x0\x0\x0\x0\x0\x0\x3e5e8627\xbe9fd2c4\xbdd1c8b6\xbc8803e8\x3e1db1d6\xbe3dd384\xbf837ff8\xbeb23d64\x0\x0\x0\x0\x0\x0\x0\x0\xbda72133\xbdd55a75\x3ece112b\xbdf1b59d\x3eff0edc\x3daeae82\xbf367c06\xbe5a1bc4\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbf15ad3a\x3eb0976c\xbe0b90c8\xbe4063f6\xbf0b9d9e\x3d592cb2\xbec7451e\xbeeba26c\x0\x0\x0\x0\x0\x0\x0\x0\x3e8f32ce\xbd61a15c\x3f22a5e8\x3dc2f144\x3ed794a6\x3ed8d02c\xbe6861b9\x3de49a32\x0\x0\x0\x0\x0\x0\x0\x0\x3e317379\x3d0b480f\x3e7738b2\x3d420126\x3ed4c404\x3e1d186f\xbc4c3a0e\x3dc15b4c\x0\x0\x0\x0\x0\x0\x0\x0\xbe939204\x3f075046\xbdd85e42\xbe2b967e\xbd0ea45a\xbf18acf1\xbd7ed222\xbea0dcd5\x0\x0\x0\x0\x0\x0\x0\x0\x3ef43b8a\xbd962e44\x3cc3abe4\x3edfe552\x3e6703d2\x3eb4fada\x3d114cd2\x3e8e7519\x0\x0\x0\x0\x0\x0\x0\x0\xbe44b6e0\x3e5c15eb\xbec6a45e\xbd2e4870\xbe577ae4\x3d08bebc\x3e5899bc\xbec6de2e\x0\x0\x0\x0\x0\x0\x0\x0\x3f291571\xbef0f43f\x3ee6f932\x3da09a3b\x3ee83651\xbe2dcbb1\xbdc33f14\x3e628e55\x0\x0\x0\x0\x0\x0\x0\x0\xbea63a18\xbd1f9dba\xbe6561a7\xbee00cc8\xbf71607a\xbe44a334\x3d668def\xbec9e72c\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbeb38ef5\x3d48b592\xbb2030cd\xbeb38304\xbe88befc\x3ccf7fd0\x3c4c3ab6\xbe198d60\x0\x0\x0\x0\x0\x0\x0\x0\x3e4fd3e4\xbbedc548\xbc1086b0\x3e36307f\x3e641a07\x3e480fa8\x3d1a05ee\x3de269a5\x0\x0\x0\x0\x0\x0\x0\x0\xbef79fa2\x3e40a6a2\x3e86ac99\xbde86cfe\xbe65fe8c\xbc122914\xbdb1f7e4\xbe2379a6\x0\x0\x0\x0\x0\x0\x0\x0\xbe8a4075\x3cf7b5be\x3e2b58e8\xbe9dcec8\xbe7c59b6\x3dc4d7ba\x3e07242c\x3b752944\x0\x0\x0\x0\x0\x0\x0\x0\xbd941b51\x3e8cfd5c\x3f069d43\x3e813e96\x3da274be\xbd9da832\xbbd59582\xbd7e8fa2\x0\x0\x0\x0\x0\x0\x0\x0\xbe97d64a\x3cdc086c\xbdb29cc5\xbe17355e\xbe3c08a0\xbdf584a7\x3cbcc25c\xbdd0e468\x0\x0\x0\x0\x0\x0\x0\x0\x3cc2a34a\xbdc3d889\xbe0aee52\x3dd2e924\xbb8de001\xbe0c5d57\xbe49a7de\xbe6debdc\x0\x0\x0\x0\x0\x0\x0\x0\xbea6f652\xbd32f08a\x3dd1c5ee\xbe880a28\xbeac7884\xbdaea30c\xbd80611c\xbd736858\x0\x0\x0\x0\x0\x0\x0\x0"
L"\xbea4a9d7\xbd536f93\xbe00df45\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x3e133ace\xbcada160\x3df5f2a2\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x3ec4e5a3\xbd41313a\xbe0a220f\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x3e40fece\x3cae66ec\xbd4d680a\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x3e8261b6\xbde4854b\x3d94934d\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\xbe4af276\xbde4cdea\xbd0f8a46\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\xbd4d2b50\x3e923696\xbe0d446e\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x3a025304\x3e74fc6f\x3e174b7e\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0\x0"}};
#endif
