/* JSON Web Tokens for tests. They are valid from 1000 to 2000 seconds of Unix time. */
#pragma once

/* "one" is for RS256 only; "all" is the same key, for any RSA algorithm; "two" is for ES256. */
static const char KEYS[] =
    "{\"keys\":[{\"kid\":\"one\",\"kty\":\"RSA\",\"alg\":\"RS256\",\"use\":\"sig\",\"e\":\"AQAB\","
    "\"n\":\"vudA57unQi"
    "oUflf0Q_x66v5E42uXBjMI41Op8BcFQpuJFpTEsTZyvBsLmCd6e3cTumVfbPTBTzmBVjTzDz9Y8IQBksmbp_ZQ"
    "v7xuKGvzv_8ZAj1CbsOImZpblH-4iAFR2MiDVT7kWmmXNjGx3_GpWPH81vkHdJFH5ZZqUVavW2Zggao4XhW8ai"
    "lGtd2wAJ0kPOqSoFTT7fYQbBA3_U2ui0e88eKjRHpU6iFSJ70sY8pqGAcMGZ35FHcKNPnb3bazS6ZE9cCiQyoy"
    "vAUd4z9WjJ_9k4w_pSqjZItBhH0t3Eon_Dttjc6BO5GWMUJDmSpH8h60ahZwGHX4ASOxvZ6wAw\"},{\"kid\":\"a"
    "ll\",\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\"vudA57unQioUflf0Q_"
    "x66v5E42uXBjMI41Op8BcFQpuJFpTEsTZyvB"
    "sLmCd6e3cTumVfbPTBTzmBVjTzDz9Y8IQBksmbp_ZQv7xuKGvzv_8ZAj1CbsOImZpblH-4iAFR2MiDVT7kWmmX"
    "NjGx3_GpWPH81vkHdJFH5ZZqUVavW2Zggao4XhW8ailGtd2wAJ0kPOqSoFTT7fYQbBA3_U2ui0e88eKjRHpU6i"
    "FSJ70sY8pqGAcMGZ35FHcKNPnb3bazS6ZE9cCiQyoyvAUd4z9WjJ_9k4w_pSqjZItBhH0t3Eon_Dttjc6BO5GW"
    "MUJDmSpH8h60ahZwGHX4ASOxvZ6wAw\"},{\"kid\":\"two\",\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":"
    "\"upO84A9VZM"
    "dSHzHdev3Bi0sSpe2JwNTOD8zSiDoQGlQ\",\"y\":\"icMgndWiTMhOB8ObFlcijFbQS0I9w99D6JrEEAX78ow\"}]"
    "}";
static const char GOOD[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.ulX_Vnd8gv1l5BVqDcqiX3WGww3VgsEE0vPC"
    "0E13sapJ6UmJqVxid8q2SLbMrS9aCN6YDmzvULBgdbATyn3BIPdkX6GBGwg8mNWsOutkZTiZYE5mMlebhmLuv1pBuhB1"
    "fkSJ9aCiBZIrowY5Gg15O8vVfnFwnDlMWs-4VD8dfYW0YfC8EwH0FWvQQwei8U-EDoL_MDp3-fazhuSdg35DNBA9XHed"
    "m3M6fGX6chdcLtzJu458SmYYFQZ8bkAnbkYFBYLRoSFPdHyG2lr-v4cVpohu9a5i9zTHB9cKI1e69oBcGonMJqLHY7sQ"
    "Wq0Xa1L34DzqSG5nIDGjLj7-eb7OFA";
static const char GOOD_PS[] =
    "eyJhbGciOiJQUzI1NiIsImtpZCI6ImFsbCJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.M5IgjRSmOOngUmdh5tRRbtRuwdeBf2u5AHPB"
    "Z9GcW-aDyW93pJZOBvutfTAQyLIfaTHIPtik0479g8R4Rde4XYeqvvlmQjGe87i8HOuQ8XCTvdPML158ox8qukyLVTxr"
    "NqiqUfi7n8WFIjIquZZ5jU-B_WzPEMcpooYQ0LuXXZBJu2wQMmczIGrTp9lThmvhTMgEzyuQOKGdVfmykwFGkj4dmk_G"
    "i2iK1iNCEfLyoUBoy5Ttpa48hhtBhqJu0GP2RaHM3M4K65TJETdC_uuSxnGWyLqFPjmnNprGx3phb6cR3rj-cHSywb0E"
    "dP27HWq5qNoqvkcfmMvIM1RePQlltQ";
static const char GOOD_ES[] =
    "eyJhbGciOiJFUzI1NiIsImtpZCI6InR3byJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjpbIngiLCJ"
    "taWxscmFjZSJdLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwLjV9.WnkIVlOwtYVD1v-BQuIk2CQA69"
    "5EMR8g2VLAAPXA2i2l-SDCTb_-GgOBQJbc2h_4SO7UJiyV2oPau64oXOviGw";
static const char NONE[] =
    "eyJhbGciOiJub25lIn0.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJhY2UiLCJzdWIiOiJh"
    "bGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.";
static const char HMAC[] =
    "eyJhbGciOiJIUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.S08Y_WrTB85DSLeGU5-zUJT2JZ42ksDHIUmq"
    "8MuT6MA";
static const char OTHER_KEY[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.DXIAUODChJ7-mRKrZ50Nkk5VX0M_MnpxuLQz"
    "sgiZq1g9Cyx1JyeQ85s_ig6x_d1Imn90WeymRAzcaggS2hU-WG9sluhJkl6HrEfvJg0dd56wsnpHDX_FbG8SwCgvzRQ8"
    "YgEpJEhMKuSRhhottSj08kqbxFaqzkA_Xc07vZoy3o2qac79QZkvP2Qvz_1KFhcuTDCRfaVp1zsFs3tLXmnnr1x1hLij"
    "RWHBFC7pWJwxLPdT-MoAaPZX1Yn07hg_VWZ6we_WPxAwQJi9qEF_2J4BsKM7xnQvDIhLCEHtAZDW3a0d9qC_U9OEDiGw"
    "UPBkjZpUjLFLpmuh5X27LN6n4uMAuw";
static const char UNKNOWN_KEY[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6InRocmVlIn0.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWls"
    "bHJhY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.M_2hokUWwp-5_9QK5PVgGZEnIPIoBnPwF"
    "pU8sd4bnfrLVyCRLKnwRjJjEuKXeBeCQzVrNw_2H-x7IkcnEw3xPGBz1G8arWDuOViaujl4bp1lT_M-fR_5w03XZA9M8"
    "YIMQDFJ-GpCdu1ibH4OQcYCthulh4P0Fa-1IB4Ys2sSubbyL0p_1kNhUNVD5x0_Qj6WyYvWf7vfGERmNWLtXuewtX6CM"
    "uHjaAEg8H7922qJz6zhDxtJ5E9QRTnaQEMRF_1JHpbhxEPyvhhuD31u1gI5BPx-Zzfc6AmBJzZRnssq44JhnCiNiPtz9"
    "Cvm4OGjglvjM0yw8MTmKGxo34yXktZXVw";
static const char NO_KEY[] =
    "eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJhY2UiLCJzdWIiOiJ"
    "hbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.jmYqgz7zSkoHEt51nRYCVIU3DrJuWJkhVYgo1veBAWmaQOha-CXs"
    "8xbIOLS5aJYzUaAwi2vhytw2kBZNU8Y8qlaCarCBovx1Ms5myZ9R_fdBGGHJ5nOvwcUUI5B4mlER59SQa_ETLt-hVjhb"
    "F37s-PoWImn0zieUb6rjBHo_jRTA9oNt2ik9x_GzwIE-iRYXAeq-tmLquJJZ7eftIOnZ05itTb5GXt4S6AxKn-uDHQ_v"
    "HdOOv6sRZm-cBpxiJMMwzDZ4kt-BplYFc7m5eiCf8ZGBtVi7aMV2JiHGhl38K8gf2j89-kEQ6gQUXWtT4H572JqieVri"
    "EngUQBwiRnOLjw";
static const char OTHER_ALGORITHM[] =
    "eyJhbGciOiJQUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.TKLlgkbjUw2OlHsCCV-ihnwRTtm1yKwnVqhw"
    "qD0P7RIXiIUMLgwOMA4dDEUuk2HUKPg0xwnyHm6QQ8x293uN47rP7Hp3j_THsIJuvwZMUGBSfTkdUmrAoVzT4JUQbkfq"
    "txd8UKchH3mmMSN9o1lqtRK6Po3GaPTZjMLwMR3c5uTB_Ot1Jp0uJjGF4PfCvSHuzrxEah-xeJ7b3k9O_K0QFCI_s9qh"
    "dUDin4AwiFjI0XeTSbjtom_R__upSKm_nozAOEUIh_JH2FAL_G4D00kxtOlok8Ebh5aBQJTyM4DC5DJsJZVTo7parQ2B"
    "2o8BJUrO2o3UpWePkIum09IMq2ZA6w";
static const char ISSUER[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL290aGVyLnRlc3QiLCJhdWQiOiJtaWxscmF"
    "jZSIsInN1YiI6ImFsaWNlIiwiaWF0IjoxMDAwLCJleHAiOjIwMDB9.rhjdU925mDp3m7qBjW3aFw_WqTsl0y5bq1yJVT"
    "ogrUntXb416Ab5pJZhDb2Ztp34qqdRyvcJGeCImA-hY-hZLueHc96R0haKFtp5YWmh8VbCsfsMkxeAI7-IAeGnT7L6I4"
    "pFpODQ42ijixMSLRr7q0F03dqpWL84a-MhCrRKoSqrgdxeSnEdl_93u9KN70FRHkKjbNedpcU8fbr54aqW_YzTxYMxBM"
    "4Nvj3-vHKlfVbha4VGy6VttSTwfPqUu_J9kIq5n0gRCamzRETCexW_S_q7DQzCvuet7UkQW5GeKfbTRXAG4_-sNrFX4d"
    "JaFKLu65D3ZPZ7LZm4YqUbzfiUUg";
static const char AUDIENCE[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoib3RoZXI"
    "iLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.DJQ5aTnME1R-Lzs3IRNd6QQx2_lmatJVgzf4gYfa"
    "lc6gTcRiWP5r6JJzJb4S8QHlFsqgblR2pMgOPq_jJhzKjBAZLryR2Wm_wmweP2DnzBgke2m97OnyrbIm79t_3Waj57px"
    "BFrZ5oUf7R4_GYFHoDc_dPDDeSKJ6kulucl18M4VDdkHTubH_G8mgSn5kDISGOElygnRCSUklosREBC5zpBgY71y26zV"
    "14HztuchjKXfoWO2CAfud68iUQ6wo2PyUR8kwmMf3vY1gXC98-AEBN9XAuxRl3pfXjRU3SLImjUVMSNJVbrswU_spqoO"
    "Oa5SVvk39sDc8YpMouG9ly1c2g";
static const char NO_AUDIENCE[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0Iiwic3ViIjoiYWxpY2U"
    "iLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.HmY6_Budfl2vrSCU1su8XdtJPpbYpHNLzoDNyW-3HcMUVElQZRMP5JVO7Iy"
    "ZYk2xA6GoERGtegxcInIahAVGLpipBlKqVnuUs7tGMas1DyDJkfl3eooRwUR2ke3F_Pk1nc5Z3Iffcn-S2rr_P0HixBz"
    "crIMGwm7Un1TdeKoPf7xJXq37qLlAz8_tNfF9Md8Re6oDd82Q4fO4JHjWMTfjsbUSPQAvxIqn4wCwN2eHBgclgufcOxX"
    "BvXEal1PgD63z6JWqDbqlTvt8KTBL-WoJZJ6-cln6QYOECe3PDGHtJUWx7ViRwg8DV5vwtmJflHRDzFEBp3jCUSr9ujw"
    "vntVSLg";
static const char NO_EXP[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMH0.qzM4EcrgkdAR4uzb_cGwnTRaIW-YAJzQq-kVwUN3kDXDVtVC4wf"
    "0JDQk-iqKFCi8AvrvgWPnvc8fNAGi7OZ3HDoHKjDdV0qddYPrle5ca-ZvqaFY93P3JigbgjWqflVRc9yVFu74VmhEpXp"
    "fIZPHCueqQtaJYqnHbrUdHrqMjkAvyDvBaqRoRmiyg73jOCYQVM790mWQgrxhU_B4BIBeRIPM5BkYNzuO0V9jVPf5aaU"
    "XTfnqmRDHp_NRjQTxiip986kDMToIo__J5om99oJBo4VCzISM7iB7T7FLUvOYClVzSTDukxj5ZIOnXM1J5LcI7csTie3"
    "RCNJl_pgBqJuz3w";
static const char NO_IAT[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImV4cCI6MjAwMH0.WHdFfhCz0rvpZxcZ4_hmPV5FK-ws_7FCdVcSiCI_UTFD0J-SHE7"
    "lttHoe_JGrcdop3rGoFGKp9fYjhj_Pbs9_T-6BzYIgR1t8VvUm-6kj3To99aU6I3OopJzdYGdi17RPNFxiAPuJjDToB2"
    "viz2sBbZSZgF-8lmSsKkmUG1RinxyT4gkaGxPOEwwZc8k0XoWPq4ujjtaBU91D1Zb8PXqxPyV9fecslRx40z8S4w1fdc"
    "FQLuQg5jNDcELnUN4ynPxtu2Q8oaHyuUuo924biIOtcNFVeEGynbeg0fEPkQPPVSJuvACEilPGUdvM6a3lrHx-sqXTaC"
    "Y3S9hFhSBqrIS_g";
static const char NO_USER[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.NlyMoXh_tvni5C86IIYEdVbvBkbP_j_lBl8oQVIW1U-SLdJX33m1rhU"
    "jwy8M4hQs45pk9a98eJJ0PpQlOoNpog0RZcb4w72adiEjF3phjXTY_pPixNHKnx7rxs718xl32dH7b16XgFKj00KsS5Q"
    "_wCXB3gWf8r7x_U-kygNNFLTdEU01micDrmM8Zf9TspBoi4xHer3gF5_XdI-r-p4BiXiYzwDuR-AZN286_a9TyFwd05O"
    "-GTi6ymS80Jo2nT8OQItEhcZr6S5GsN-aO7NQzEhRcfe732biznLrobRhMYr0zxNlr0YQzGl8ctwWxez_izzDm27tDEF"
    "MXsuF83RvhQ";
static const char BLANK_USER[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiIgICIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.cJXu8PmnYkkJ191ANQ7C0KX-aVXV3HZWP8NdFaOD"
    "C0e3JZOuKBuGLrCb0XEFdlo-52bVVzoayjSxSfK-G_XY2XrFD6GI350Hq1BOZHXBQ4i9wBSlhfWh9co7Jum280ZcbtXV"
    "Wds_YwsXgrFNLRdxSvQgqOOhlyBzn8XmxBs1OBKqJEoO8mbz1Yh9S1hZc4o4hngJHIZJzqZSWf3XATuYguIZqcHTRaCk"
    "kiTSFJJaAAxULQUeLCFtNSS1CzgOWrKN4Hju0YFn0T7meZwXBgYvsNF4N8qwsstGATSbAB39zO_prE4IPpdFVLVDUky4"
    "Cajcxuc26ITVPk0Vvrf74dvlew";
static const char NUL_USER[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhXHUwMDAwYiIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.Vz_k4WJmQ4STUKFuTwN7Wjd4QSaH_6uK"
    "lllSPXs_5BtM_j6qZifIc4w3UBf8el9Trj4cqsnJsvHcsdpBSuUNgR5UQ5CAZGMlTHL85C3UYbyKyQcaHZ4QfTuj5PJO"
    "uJP8LNG2IXlNAZiBv6ve5Ek-M-hLZCvIiDp_6AeHELy3oQo6gX0YplLckk3kMXbGIj5Ujeiq_aQeljo2HXSX4SbuBM5i"
    "GDHIRLW8SaA-8f8c9Jyy54cTz8NQIdWL0DRR_9Yc7Nvd-yBgbxP6nBkiV-m6sMpSRoG04GHSSFGAbQt8P9_zF99eTRVO"
    "q4VI5ee4zrs_zRbli1J8dgKbiTN_ShNxWw";
static const char LATER[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0IiwiYXVkIjoibWlsbHJ"
    "hY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwLCJuYmYiOjE5MDB9.dqxyUJuBoZHpu-sdHB2Zwr"
    "r-X1zSuO89amiwwNDv-yGpjZqd2hCdFlOlma0kWdcrxCZs0q_zaOoXVHSrkmt2_iLpQgRT9DdI7fBFOvhlU2UnQJ6fEG"
    "T0h_ZWTbr_-nN1xyakW40yObSLcXfTOD3evx9z5Ueun6zp3yd1YWfDVKuNiE3OkdML9NjMzAOCCLLtv8nnAd3INvS6kd"
    "g291MeeKBeVL83ESnSE8UsCM24tokhtyU_m9YKQqjnWOslaaQSz_ShxZyXQaHlFkae62LN6qpmwS_G_4RW0M4K63V_cO"
    "Rzcw8WF-w1yJhM7bizNP7hzZLLVURBdlrjAtddOOa8EQ";
static const char CRITICAL[] =
    "eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSIsImNyaXQiOlsieCJdfQ.eyJpc3MiOiJodHRwczovL2lzc3Vlci50ZXN0I"
    "iwiYXVkIjoibWlsbHJhY2UiLCJzdWIiOiJhbGljZSIsImlhdCI6MTAwMCwiZXhwIjoyMDAwfQ.WnFuRUK7ZLn7LRmR0N"
    "TLEhVgRflUCT958p9wfoZtI_sg194SbiFQlpSSpDr2WzPgyqUZlqg7BGMJ61dBrSkB6lokKX7Y-qqCaKouhoeVgx88Gg"
    "buDnBtnL4ptvdKUze7bN4_bAon94-TMfoN6p4jXYQiayMOzB0c2fYRBy10cisV--brJNRIfPFKuLTNRxTcc0yFhN92HD"
    "VFre9tgiFAHMFEyYoDuGuSWAEJyEyCPv2A_XMYdCCg_W6DnuMFPhmySuQ4MfZGEyRjTpw36-0rLSaEAUahwtF0iiF4y1"
    "Y68ltDBaGVuGOimps-sZBI7eyRYxj5CnxbB7Nz2XibDmik1g";
